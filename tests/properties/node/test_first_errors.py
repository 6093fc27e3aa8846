"""The mistakes that a beginner makes first end the program with one line, which has the place and the remedy."""

import subprocess
import sys

import pytest

from vsync.testing.local import free_addresses

pytestmark = pytest.mark.sockets

PROGRAM = """import sys, vsync
from vsync import tools

class Total:
    def update(self, amount: int): ...
    def save(self): ...
    def load(self, data): ...

async def main(node):
    service = tools.Service(node, "till")
    {mistake}

vsync.run(main, address=sys.argv[1], cluster=sys.argv[1:], failure_seconds=30)
"""


def errors_of(mistake, tmp_path, *options):
    (path := tmp_path / "till.py").write_text(PROGRAM.format(mistake=mistake))
    command = [sys.executable, *options, path, *free_addresses(1)]
    done = subprocess.run(command, capture_output=True, text=True, timeout=120, check=False)
    assert done.returncode == 1, done.stderr
    return done.stderr


@pytest.mark.parametrize(
    ("mistake", "remedy"),
    [
        ("tools.Recovery(service)", "give the node a data directory"),
        ("await tools.Client(node, 'til').call('add')", "there is no group 'til': check the name"),
        ("tools.Replicated(service, 'total', Total())", "is an instance of Total: pass the class"),
        ("async with node.join('cars', state=Total): pass", "pass an instance, Total()"),
    ],
)
def test_a_mistake_is_reported_in_one_line(mistake, remedy, tmp_path):
    (line,) = errors_of(mistake, tmp_path).splitlines()
    assert line.startswith(f"{tmp_path / 'till.py'}:11: ")
    assert remedy in line


def test_other_errors_and_the_development_mode_have_a_traceback(tmp_path):
    assert "Traceback" in errors_of("1 / 0", tmp_path)
    assert "Traceback" in errors_of("tools.Recovery(service)", tmp_path, "-X", "dev")
