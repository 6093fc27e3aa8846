"""`vsync replay --main` says in what a changed program differs, and stops at any line or at the end of a journal."""

import os
import runpy
import shutil
import subprocess
from pathlib import Path

import pytest

from support.command_line import as_process, unwrapped
from vsync.node.client.journal_format import HEAD, Cancelled, Closed, entries_of
from vsync.node.values.frames import framed
from vsync.testing import simulate

PROGRAM = """\
import asyncio
from vsync import tools


class Total:
    value = 0

    def update(self, amount: int) -> int:
        self.value += amount
        return self.value

    def read(self, query: None) -> int:
        return self.value


async def idle():
    await asyncio.Event().wait()


async def main(node):
    service = tools.Service(node, "bank")
    total = tools.Replicated(service, "total", Total)

    @service.entry
    def hello(request: tools.Request[str]) -> str:
        return "hi " + request.body

    async with service:
        await service.until(lambda: len(service.members) == 2)
        idler = asyncio.create_task(idle())
        for turn in range(3):
            amount = turn + 7
            await asyncio.sleep(0.5)
            await total.update(amount)
            await service.call("hello", "you")
        await service.serve()
"""
REPLAY = ("replay", "n.journal", "--main", "bank.py")


@pytest.fixture(scope="module")
def recorded(tmp_path_factory):
    folder = tmp_path_factory.mktemp("recorded")
    (folder / "bank.py").write_text(PROGRAM)
    simulate(runpy.run_path(str(folder / "bank.py"))["main"], nodes=2, seconds=3, journal=folder / "n.journal")
    return folder


@pytest.fixture(autouse=True)
def in_a_copy(recorded, tmp_path, monkeypatch):
    shutil.copytree(recorded, tmp_path / "copy")
    monkeypatch.chdir(tmp_path / "copy")


def change(old, new):
    assert old in PROGRAM
    Path("bank.py").write_text(PROGRAM.replace(old, new))


def kill():
    """Leave the journal as a killed process does."""
    entries = [entry for entry in entries_of(Path("n.journal")) if not isinstance(entry.what, Cancelled | Closed)]
    Path("n.journal").write_bytes(HEAD + b"".join(map(framed, entries)))


@pytest.mark.parametrize(
    ("old", "new", "came", "place"),
    [
        ('"hi "', '"ho "', 'the reply "ho you" to hello("you") from ', None),
        ('return "hi " + request.body', 'request.reply("ho")', 'the reply "ho" to hello("you") from ', "bank.py:26"),
        ('return "hi " + request.body', "request.defer()", "no reply to that", None),
        ("+= amount", "+= 1000", "000 to total.update(7) from 2.1.1", None),
    ],
)
def test_a_reply_is_told_with_its_request(vsync, old, new, came, place):
    """It has a line only if a line has sent it."""
    change(old, new)
    assert vsync(*REPLAY, "--json") == 1
    difference = vsync.json["journals"][0]["difference"]
    assert came in difference["came"]
    assert difference["place"] == place


def test_replies_in_another_order_do_not_differ(vsync):
    """The other node's first request is answered after later ones."""
    late = """if request.sender.site == 2 and service.__dict__.setdefault("first", request) is request:
            request.defer()
            asyncio.get_running_loop().call_later(0.6, request.reply, "hi you")
        return "hi you\""""
    change('return "hi " + request.body', late)
    assert vsync(*REPLAY, "--json") == 0
    assert vsync.json["journals"][0]["result"] == "equivalent"


@pytest.mark.parametrize(("seconds", "words"), [("0.4", "0.100 s earlier"), ("0.55", "0.050 s later")])
def test_a_changed_timer_is_reported_before_the_calls(vsync, seconds, words):
    change("sleep(0.5)", f"sleep({seconds})")
    Path("bank.py").write_text(Path("bank.py").read_text().replace("turn + 7", "turn * 2 + 7"))
    assert vsync(*REPLAY) == 1
    timer = f"a timer is due {words} than in the journal. bank.py:33 await asyncio.sleep({seconds})"
    assert f"{timer} The first call that differs" in unwrapped(vsync.out)
    assert "in the replay: total.update(9)" in unwrapped(vsync.out)


@pytest.mark.parametrize(("line", "shown"), [("bank.py:32", "turn = 0"), ("./bank.py:9", "amount = 7")])
def test_until_stops_before_a_line_that_makes_no_call(vsync, line, shown):
    assert vsync(*REPLAY, "--until", line) == 0
    assert f"reaches the line ({line.removeprefix('./')})" in unwrapped(vsync.out)
    assert unwrapped(vsync.out).endswith(f"{shown} Stopped.")


@pytest.mark.long
@pytest.mark.skipif(not hasattr(os, "openpty"), reason="this system has no pseudo-terminals")
def test_the_debugger_continues_to_the_next_time_that_the_line_runs():
    """After the third time, it goes on to the next journal."""
    keyboard, terminal = os.openpty()
    with open(keyboard, "wb", buffering=0) as keys, open(terminal, "rb") as stdin:
        keys.write(b"p turn + 40\nn\np amount + 50\nc\np turn + 40\nc\nc\np node.number + 60\nq\n")
        words = as_process("replay", ".", "--main", "bank.py", "--until", "bank.py:32")
        done = subprocess.run(words, stdin=stdin, capture_output=True, text=True, timeout=120, check=True)
    answers = [part.split()[0] for part in done.stdout.split("(Pdb) ")[1:]]
    assert [answer for answer in answers if answer.isdigit()] == ["40", "57", "41", "62"]
    assert done.stdout.count("Replayed exactly") == done.stdout.count("Stopped.") == 1


@pytest.mark.parametrize("how", [lambda: None, kill, lambda: change("sleep(0.5)", "sleep(0.4)")])
def test_until_crash_shows_where_the_tasks_wait(vsync, how):
    """The node was stopped by the simulation, or killed; or its program has changed since."""
    how()
    assert vsync(*REPLAY, "--until", "crash") == 0
    shown = unwrapped(vsync.out)
    assert "The task of main waits at: bank.py:36 await service.serve()" in shown
    assert "amount = 9 The task of idle waits at: bank.py:17" in shown


def test_until_crash_tells_a_node_that_was_closed_or_had_returned(vsync):
    """A simulation ends by stopping its nodes, also those whose `main` has returned."""
    Path("short.py").write_text("async def main(node):\n    await node.ready()\n")
    main = runpy.run_path("short.py")["main"]
    simulate(main, nodes=2, journal="returned.journal")
    assert vsync("replay", "returned.journal", "--main", "short.py", "--until", "crash") == 0
    assert "at the end of its journal main has returned. Stopped." in unwrapped(vsync.out)
    Path("short.py").write_text("async def main(node):\n    raise KeyError\n")
    with pytest.raises(KeyError):
        simulate(runpy.run_path("short.py")["main"], nodes=1, journal="closed.journal")
    Path("short.py").write_text("async def main(node):\n    pass\n")
    assert vsync("replay", "closed.journal", "--main", "short.py", "--until", "crash") == 2
    assert "nothing crashes in these journals" in vsync.err
    assert "until it was closed" in unwrapped(vsync.out)


@pytest.mark.parametrize("program", [(), ("--main", "bank.py")])
def test_only_selects_among_the_steps(vsync, program):
    vsync("replay", "n.journal", *program, "--step", "--bodies", "--only", "calls", "--only", "update", "--json")
    steps = vsync.json["journals"][0]["steps"]
    assert [step["words"] for step in steps] == [f"calls total.update({amount})" for amount in (7, 8, 9)]


def test_the_heading_says_how_the_journal_ends(vsync):
    vsync(*REPLAY)
    assert "s until the simulation stopped the node." in unwrapped(vsync.out)
    kill()
    vsync(*REPLAY)
    assert "There the journal breaks off" in unwrapped(vsync.out)
