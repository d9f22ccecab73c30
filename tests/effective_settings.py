"""What the programs print with -T for the samples in packaging/samples, on any machine and as any user.

For test_effective_settings.py and packaging/check-manual.py."""

import pathlib
import re
import subprocess
import tempfile

SAMPLES = pathlib.Path(__file__).resolve().parents[1] / "packaging/samples"
# The samples that mha4rdb's own programs read; each name begins with its program's.
NAMES = ("agent", "agent-galera", "agent-none", "agent-opengauss", "agent-postgresql", "arbiter", "backup", "gate", "hooks", "jobs", "vipd")
SECRETS = {"shop.key": "ab" * 32, "db.password": "one", "replication.password": "two"}
FOLDERS = ("/etc/mha4rdb", "/var/lib/mha4rdb")


def sample(name: str) -> str:
    """vipd's names users by number: which accounts exist depends on the machine."""
    text = (SAMPLES / f"{name}.conf").read_text()
    return text.replace('peer_user = "mha4rdb"', 'peer_user = "900"').replace('# run_as = "mha4rdb-vipd"', 'run_as = "901"')


def show(build, name: str, text: str) -> subprocess.CompletedProcess:
    """Runs -T on `text`, as if it lay in /etc/mha4rdb beside the secrets and the sample agent.conf."""
    program = name.split("-")[0]
    with tempfile.TemporaryDirectory() as root:
        folder = pathlib.Path(root + FOLDERS[0])
        folder.mkdir(parents=True)
        for file, content in {**SECRETS, "agent.conf": sample("agent"), f"{program}.conf": text}.items():
            for real in FOLDERS:
                content = content.replace(real, root + real)
            (folder / file).write_text(content + "\n")
            (folder / file).chmod(0o600)
        done = subprocess.run([f"{build}/mha4rdb-{program}", "-T", "-c", folder / f"{program}.conf"], capture_output=True, text=True, timeout=60)
        # Where a remark stands after a path depends on the length of that.
        done.stdout = re.sub(rf"(?m)({re.escape(root)}.*;) +#", r"\1 #", done.stdout).replace(root, "")
        done.stderr = done.stderr.replace(root, "")
    return done
