"""`vsync replay` with journals: it says whose they are, runs the user's program on them, and stops in its code."""

import os
import runpy
import shutil
import subprocess
from pathlib import Path

import pytest

from support.command_line import as_process, unwrapped
from vsync.testing import simulate

PROGRAM = """\
import vsync
from vsync import tools

starts = []


async def main(node):
    starts.append(node.number)
    service = tools.Service(node, "shop")
    stock = tools.Map(service, "stock", int)
    tools.Recovery(service)
    async with service:
        await service.until(lambda: len(service.members) == 2)
        sold = await stock.get("sold") or 0
        await stock.put("sold", sold + 1)
        print("starts:", starts)
        await service.serve()
"""
PUT = 'await stock.put("sold", sold + 1)'


@pytest.fixture(scope="module")
def recorded(tmp_path_factory):
    """Both nodes read 0 and write 1."""
    folder = tmp_path_factory.mktemp("recorded")
    (folder / "logs").mkdir()
    (folder / "app.py").write_text(PROGRAM)
    main = runpy.run_path(str(folder / "app.py"))["main"]
    simulate(main, nodes=2, directories=True, seconds=2, journal=folder / "logs/n.journal", rotate_bytes=9000)
    return folder


@pytest.fixture(autouse=True)
def program(recorded, tmp_path, monkeypatch, capsys):
    """The program starts its node when it is imported, as those of the manual do."""
    shutil.copytree(recorded / "logs", tmp_path / "logs")
    monkeypatch.chdir(tmp_path)
    (path := tmp_path / "app.py").write_text(f"{PROGRAM}\nvsync.run(main)\n")
    return path


def change(program, new):
    program.write_text(program.read_text().replace(PUT, new))


def test_a_journal_without_a_program_says_what_it_contains(vsync):
    """Its further parts are not taken for journals."""
    assert [*Path("logs").glob("*.part2.*")]
    assert vsync("replay", "logs") == 2
    assert "logs/n.journal: n1 (127.0.0.1:7001)" in vsync.out
    assert 'It joined "shop". It made 2 calls.' in vsync.out
    assert "vsync replay logs --main app.py" in vsync.out
    assert vsync("replay", "logs", "--step", "--json") == 2
    assert [each["node"] for each in vsync.json["journals"]] == [1, 2]
    assert "stock.put(...)" in vsync.out
    assert "sold" not in vsync.out
    vsync("replay", "logs", "--step", "--bodies")
    times = [float(line.split()[1]) for line in vsync.out.splitlines() if " s  n" in line]
    assert times == sorted(times) != []
    assert vsync.out.count('calls stock.put("sold", 1)') == 2


@pytest.mark.parametrize("main", ["app.py", "app:main", "app.py:main"])
def test_each_journal_runs_a_fresh_copy_of_the_program(vsync, main):
    """What that prints stays out of the JSON."""
    assert vsync("replay", "logs", "--main", main, "--json") == 0
    assert [each["result"] for each in vsync.json["journals"]] == ["exact", "exact"]
    assert vsync.err.splitlines() == ["starts: [1]", "starts: [2]"]


def test_a_folder_with_recordings_stands_for_those(vsync):
    """Its journals are mentioned, and replayed with `--main`."""
    simulate(lambda node: node.ready(), nodes=1, record="logs")
    vsync("replay", "logs", "--json")
    assert "journals" not in vsync.json
    assert "logs also has journals" in vsync.err
    assert vsync("replay", "logs", "--main", "app.py", "--json") == 0
    assert len(vsync.json["journals"]) == 2


def test_steps_have_the_lines_that_made_the_calls(vsync):
    """A member's read is among them, although it sends nothing."""
    assert vsync("replay", "logs/n.journal", "--main", "app.py", "--step", "--bodies") == 0
    assert 'n1 calls stock.get("sold"), which returns None   (app.py:14)' in vsync.out
    assert 'n1 calls stock.put("sold", 1)   (app.py:15)' in vsync.out
    assert 'n1 delivers stock.put("sold", 1) from n2' in vsync.out
    assert "vsync." not in vsync.out


@pytest.mark.parametrize("words", ["put('sold',1)", "app.py:15"])
def test_until_stops_at_the_call_in_each_journal(vsync, words):
    """Without a terminal, it shows the variables."""
    assert vsync("replay", "logs", "--main", "app.py", "--until", words) == 0
    assert unwrapped(vsync.out).count(f"app.py:15 {PUT} sold = 0 Stopped.") == 2
    assert "starts:" not in vsync.out


def test_the_first_call_that_differs_is_shown_with_its_line(vsync, program):
    """The exit code is 1."""
    change(program, PUT.replace("1", "2"))
    assert vsync("replay", "logs/n.journal", "--main", "app.py") == 1
    shown = 'in the journal: stock.put("sold", 1) in the replay: stock.put("sold", 2) app.py:15'
    assert shown in unwrapped(vsync.out)
    vsync("replay", "logs/n.journal", "--main", "app.py", "--json")
    assert vsync.json["journals"][0]["difference"]["place"] == "app.py:15"


@pytest.mark.parametrize(("line", "error"), [("1 / sold", "ZeroDivisionError"), ("raise SystemExit(7)", "SystemExit")])
def test_an_exception_of_the_program_is_its_failure(vsync, program, line, error):
    """It is no bug of vsync."""
    change(program, line)
    assert vsync("replay", "logs/n.journal", "--main", "app.py") == 1
    assert error in vsync.out
    assert "internal error" not in vsync.err


@pytest.mark.parametrize(
    ("words", "message"),
    [
        (["logs", "--main", "nothing.py"], "there is no file 'nothing.py'"),
        (["logs", "--main", "no.such:main"], "there is no module 'no.such'"),
        (["logs", "--main", "app:mian"], "its async functions are main"),
        (["logs", "--main", "opens.py"], "opens a node when it is imported"),
        (["logs", "--main", "app.py", "--until", "refund"], "no call contains 'refund'"),
        (["logs", "--main", "app.py", "--until", "app.py:18"], "the nearest lines that do are 14, 15, 16, 17"),
        (["logs", "--main", "app.py", "--until", "pp.py:15"], "no code of pp.py runs"),
        (["logs", "--main", "app.py", "--until", "99s"], "no call is made at 99s or later"),
        (["logs", "--until", "put"], "name that too"),
        (["logs", "--main", "app.py", "-o", "x.jsonl"], "--output does not apply to journals"),
        (["app.py", "--main", "app.py"], "app.py is not a journal"),
        (["logs/n.part2.journal"], "begin with the first part"),
    ],
)
def test_a_mistake_is_explained(vsync, words, message):
    """No node is started."""
    Path("opens.py").write_text("import asyncio, vsync\nasyncio.run(vsync.Node(socket='s').__aenter__())\n")
    assert vsync("replay", *words) == 2
    assert message in vsync.err


@pytest.mark.long
def test_a_breakpoint_reads_standard_input(program):
    """The replay then goes on, and is still exact."""
    change(program, f"breakpoint()\n        {PUT}")
    words = as_process("replay", "logs/n.journal", "--main", "app.py")
    done = subprocess.run(words, input="p sold + 41\nc\n", capture_output=True, text=True, timeout=120, check=True)
    assert "(Pdb) 41" in done.stdout
    assert "Replayed exactly" in done.stdout


@pytest.mark.long
@pytest.mark.skipif(not hasattr(os, "openpty"), reason="this system has no pseudo-terminals")
def test_until_opens_the_debugger_on_a_terminal():
    """`n` goes to the program's next line, and `q` ends all replays."""
    keyboard, terminal = os.openpty()
    with open(keyboard, "wb", buffering=0) as keys, open(terminal, "rb") as stdin:
        keys.write(b"p sold + 41\nn\nq\n")
        words = as_process("replay", "logs", "--main", "app.py", "--until", "put")
        done = subprocess.run(words, stdin=stdin, capture_output=True, text=True, timeout=120, check=True)
    assert f"app.py(15)main() -> {PUT} (Pdb) 41" in unwrapped(done.stdout)
    assert "app.py(16)main()" in done.stdout
    assert done.stdout.count("Stopped.") == 1
