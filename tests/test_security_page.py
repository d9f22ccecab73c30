"""Each row of SECURITY.md's table names a test that exists."""

import re

from tiers import ROOT


def test_every_row_has_a_test():
    table = (ROOT / "SECURITY.md").read_text().partition("## What is trusted")[2].partition("\n## ")[0]
    rows = re.findall(r"(?m)^\|.*", table)[2:]
    assert rows
    for row in rows:
        named = re.search(r"\| `(\S+)::(\w+)` \|$", row)
        assert named and re.search(r"(def|void) %s\(" % named[2], (ROOT / "tests" / named[1]).read_text()), row
