"""The mistakes that a beginner makes first end the program with one line, which has the place and the remedy."""

import subprocess
import sys

import pytest

from support.effort import one_in
from vsync.testing.local import free_addresses

pytestmark = pytest.mark.sockets

PROGRAM = """import asyncio, sys, vsync
from vsync import testing, tools

class Total:
    def update(self, amount: int): ...
    def save(self): ...
    def load(self, data): ...

async def main(node):
    service = tools.Service(node, "till")
    {mistake}

{start}
"""
RUN = "vsync.run(main, address=sys.argv[1], cluster=sys.argv[1:], failure_seconds=30)"


def errors_of(mistake, tmp_path, *options, start=RUN):
    (path := tmp_path / "till.py").write_text(PROGRAM.format(mistake=mistake, start=start))
    command = [sys.executable, *options, path, *free_addresses(1)]
    done = subprocess.run(command, capture_output=True, text=True, timeout=120, check=False, cwd=tmp_path)
    assert done.returncode == 1, done.stderr
    return done.stderr


@pytest.mark.parametrize(
    ("mistake", "remedy"),
    one_in(
        3,
        [
            ("tools.Recovery(service)", "give the node a data directory"),
            ("await tools.Client(node, 'til').call('add')", "there is no group 'til': check the name"),
            ("tools.Replicated(service, 'total', Total())", "is an instance of Total: pass the class"),
            ("async with node.join('cars', state=Total): pass", "pass an instance, Total()"),
            ("tools.Map(service, 'prices', {})", "an instance of dict: pass the class"),
            (
                "async with asyncio.TaskGroup() as g: g.create_task(tools.Client(node, 'til').call('add'))",
                "check the name",
            ),
        ],
    ),
)
def test_a_mistake_is_reported_in_one_line(mistake, remedy, tmp_path):
    (line,) = errors_of(mistake, tmp_path).splitlines()
    assert line.startswith(f"{tmp_path / 'till.py'}:11: ")
    assert remedy in line


def test_a_search_reports_a_mistake_with_its_run_and_without_a_traceback(tmp_path):
    errors = errors_of("tools.Recovery(service)", tmp_path, start="testing.search(main, runs=1)")
    news, errors = errors.split("\n", 1)
    assert news.startswith("main: found a failure in run 1")
    assert errors.startswith(f"{tmp_path / 'till.py'}:11: ")
    assert "directories=True" in errors
    assert "seed=" in errors


@pytest.mark.parametrize("text", ["10:00 a delivers m\n", "\n10:00 a delivers m\n", "10:00 up", '{"level":"info"}\n'])
@pytest.mark.parametrize("name", ["a.log", "."])
def test_a_raw_log_is_referred_to_the_importer(text, name, vsync, tmp_path):
    (tmp_path / "a.log").write_text(text)
    assert vsync("check", tmp_path / name) == 2
    (line,) = (vsync.out + vsync.err).splitlines()
    assert "`vsync import`" in line


def test_other_errors_and_the_development_mode_have_a_traceback(tmp_path):
    assert "Traceback" in errors_of("1 / 0", tmp_path)
    assert "Traceback" in errors_of("tools.Recovery(service)", tmp_path, "-X", "dev")
