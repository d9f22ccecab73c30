"""Each row of SECURITY.md's table names tests that exist."""

import re

from tiers import ROOT


def test_every_row_has_a_test():
    table = (ROOT / "SECURITY.md").read_text().partition("## What is trusted")[2].partition("\n## ")[0]
    rows = re.findall(r"(?m)^\|.*", table)[2:]
    assert rows
    for row in rows:
        named = re.findall(r"`(\S+)::(\w+)`", row.split("|")[-2])
        assert named, row
        for file, test in named:
            assert re.search(r"(def|void) %s\(" % test, (ROOT / "tests" / file).read_text()), row
