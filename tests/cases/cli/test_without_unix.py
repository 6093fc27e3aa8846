"""Every command works on Windows, which `without_unix/sitecustomize.py` imitates."""

import json
import os
import subprocess
import sys
from pathlib import Path

import pytest

import vsync
from vsync.cli.commands import COMMANDS, DEV

IMITATION = Path(__file__).with_name("without_unix")
RUN_ALL = """
import json, sys
from vsync.cli import main
for words in json.loads(sys.argv[1]):
    print(*words, file=sys.stderr, flush=True)
    code = main(words)
    assert code == 0, code
"""
GOOD = "log.jsonl"
LINES = (
    '{"format":"vsync-trace","version":1}',
    '{"event":"install","process":"a","view":{"id":1,"members":["a","b"]}}',
    '{"event":"multicast","process":"a","message":"m"}',
    '{"event":"deliver","process":"a","message":"m"}',
    '{"event":"install","process":"b","view":{"id":1,"members":["a","b"]}}',
    '{"event":"deliver","process":"b","message":"m"}',
)
QUICK = (
    ("check", GOOD),
    ("explain", GOOD),
    ("show", GOOD, "-o", "log.html"),
    ("simulate", "--seed", "3", "--sites", "3", "--processes", "3", "--links", "-o", "run.jsonl"),
    ("replay", "run.jsonl"),
    ("scenario", "flush", "-o", "scenarios"),
    ("models", "MCAbcastLiveAnswered"),
    ("dev", "campaign", "--runs", "4", "--cores", "2", "--keep", "kept"),
    ("dev", "prove", "--list"),
    ("dev", "bench", "checker", "--events", "1000"),
    ("dev", "fuzz", "--inputs", "500"),
)


def run_without_unix(directory, *words):
    """Run Python in a directory, without the parts that only Unix has."""
    source = Path(vsync.__file__).parent.parent
    environment = {
        **os.environ,
        "PYTHONPATH": os.pathsep.join(map(str, (IMITATION, source))),
        "PYTHONWARNDEFAULTENCODING": "1",
    }
    return subprocess.run(
        [sys.executable, *words], cwd=directory, env=environment, capture_output=True, encoding="utf-8", check=False
    )


def test_every_command_starts_without_unix(tmp_path):
    """Each command can be imported."""
    helps = [[*dev, name, "--help"] for dev, names in (((), COMMANDS), (("dev",), DEV)) for name in names]
    done = run_without_unix(tmp_path, "-c", RUN_ALL, json.dumps(helps))
    assert done.returncode == 0, done.stderr


@pytest.mark.long
@pytest.mark.java
def test_commands_work_without_unix(tmp_path):
    """Commands read, write and replace files, and start and stop processes."""
    (tmp_path / GOOD).write_text("\n".join(LINES) + "\n")
    done = run_without_unix(tmp_path, "-c", RUN_ALL, json.dumps(QUICK))
    assert done.returncode == 0, done.stderr


@pytest.mark.long
def test_backup_and_restore_work_without_unix(tmp_path):
    """The sources are a file and a directory, and one of the targets exists."""
    (tmp_path / "volume").mkdir()
    backup = """
from vsync import testing, tools
async def main(node):
    tools.Counter(service := tools.Service(node, "s"), "total")
    tools.Recovery(service)
    async with service:
        await tools.backup(node, "backup")
testing.simulate(main, nodes=1, directories=True)
"""
    commands = [("restore", "backup", "new"), ("restore", "new", "volume")]
    done = run_without_unix(tmp_path, "-c", backup + RUN_ALL, json.dumps(commands))
    assert done.returncode == 0, done.stderr
    assert sorted(os.listdir(tmp_path / "volume")) == [
        f"{name}.sqlite{suffix}" for name in ("memory", "s.log") for suffix in ("", "-progress")
    ]


@pytest.mark.parametrize(
    ("code", "error"),
    [
        ("import fcntl", "ModuleNotFoundError"),
        ("import os; os.killpg", "no attribute 'killpg', as on Windows"),
        ("import os; file = open('a', 'w', encoding='utf-8'); os.remove('a')", "Used by another process"),
        ("open('a:b', 'w', encoding='utf-8')", "Invalid argument, as on Windows"),
        ("open('a', 'w')", "EncodingWarning"),
    ],
)
def test_the_imitation_lacks_what_windows_lacks(tmp_path, code, error):
    """The imitation really lacks these modules."""
    (tmp_path / "code.py").write_text(code)
    run = "import vsync; exec(open('code.py', encoding='utf-8').read(), {'__name__': 'vsync.planted'})"
    done = run_without_unix(tmp_path, "-c", run)
    assert error in done.stderr
