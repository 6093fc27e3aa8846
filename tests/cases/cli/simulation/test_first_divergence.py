"""From `ReplicasDiffer`, the report and the commands lead to the messages and the lines that are to blame."""

import os
import re
import runpy
import shlex
import shutil
import subprocess
import sys
from pathlib import Path

import pytest
import sortedcontainers

from support.command_line import as_process
from vsync import Trace
from vsync.cli.simulation.journal_run import JournalRun
from vsync.files.own_source import is_application
from vsync.testing import ReplicasDiffer, search, simulate

PROGRAM = """
import asyncio, json
import vsync
from vsync import tools

class Stand:
    def __init__(self, result=None):
        self.values, self.result = {"visits": 0, "owner": 0}, result
    def update(self, change):
        if change == "visit":  # handler
            self.values["visits"] += 1
        else:
            self.values["owner"] = change["claim"]
            return self.result
    def save(self):
        return json.dumps(self.values).encode()
    def load(self, data):
        self.values = json.loads(data)
    def checkpoint(self):
        return [self.save()]
    def restore(self, chunks):
        self.load(chunks[0])

async def act(node, send):
    for turn in range(8):
        await asyncio.sleep(0.3 + turn / 20 - asyncio.get_running_loop().time())
        if turn == 2 and node.number < 3:
            await send({"claim": node.number})  # race
        await send("visit")

async def plain(node):
    stand = Stand()
    async with node.join("fair", state=stand) as group, asyncio.TaskGroup() as tasks:
        tasks.create_task(act(node, group.cbcast))
        async for event in group:
            if isinstance(event, vsync.Message):  # reader
                stand.update(event.body)

async def service(node, updates="cbcast", result=None):
    fair = tools.Service(node, "fair")
    stand = tools.Replicated(fair, "stand", lambda: Stand(result), updates=updates)
    async with fair:
        await act(node, stand.update)
        await fair.serve()

async def results(node):
    await service(node, "abcast", node.number)
"""


def line_of(comment: str) -> str:
    return f"fair.py:{PROGRAM[: PROGRAM.index(f'# {comment}')].count(chr(10)) + 1}"


def report_of(name: str, run=search, program: str = PROGRAM, **options) -> str:
    Path("fair.py").write_text(program)
    with pytest.raises(ReplicasDiffer) as caught:
        run(runpy.run_path("fair.py")[name], seconds=1, **(options or {"schedule": []}))
    return "\n".join([str(caught.value), *caught.value.__notes__])


def blamed_in(text: str) -> dict[str, str]:
    return dict(re.findall(r"^  step (\d+): (.*)", text, re.MULTILINE))


def commands_in(report: str) -> list[list[str]]:
    return [shlex.split(each) for each in re.findall(r": vsync (replay .*)", report)]


@pytest.fixture(autouse=True)
def in_a_folder(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    monkeypatch.setattr("sys.dont_write_bytecode", True)


@pytest.mark.parametrize(("name", "reader"), [("plain", "reader"), ("service", "handler")])
def test_the_report_and_its_commands_lead_to_the_race(vsync, name, reader):
    """Visits cross before, beside and after the two claims, and are not blamed."""
    report = report_of(name)
    blamed = blamed_in(report)
    assert len(blamed) == 6
    for number, text in blamed.items():
        assert '"claim"' in text
        assert re.search(rf"^ *{number}  .* s  {re.escape(text.removesuffix('   (CBCAST)'))}", report, re.MULTILINE)
    lines, stop, _ = commands_in(report)
    assert vsync(*lines) == 1
    assert vsync.out.count(f"(CBCAST, {line_of('race')})") == 2
    assert blamed_in(vsync.out.replace(f", {line_of('race')}", "")) == blamed
    assert vsync(*stop) == 0
    assert f"({line_of(reader)})" in vsync.out
    assert "'claim'" in vsync.out

    Path("fair.py").write_text(PROGRAM.replace('= change["claim"]', '+= change["claim"]'))
    assert vsync(*lines) == 0
    assert "The replicas agree" in vsync.out
    Path("fair.py").write_text(PROGRAM.replace("cbcast", "abcast"))
    assert vsync(*lines) == 1
    assert "still differ" not in vsync.out
    assert "seed=0" in vsync.out


def test_a_fix_passes_although_a_joiner_gets_a_state_of_the_old_code(vsync):
    """Node 3 is down during the race, and its return reveals the difference."""
    program = PROGRAM.replace("0.3 + turn", "0.6 + turn")
    lines, *_ = commands_in(report_of("plain", program=program, schedule=[("crash", 3, 0.1, 1)]))
    assert vsync(*lines) == 1
    Path("fair.py").write_text(program.replace('= change["claim"]', '+= change["claim"]'))
    assert vsync(*lines) == 0


def test_a_replay_compares_members_that_have_stopped_reading_where_the_search_did(vsync):
    stop = (
        '                if stand.values["visits"] > 15 + node.number:\n                    await asyncio.sleep(60)\n'
    )
    program = PROGRAM.replace("stand.update(event.body)\n", f"stand.update(event.body)\n{stop}")
    report = report_of("plain", program=program)
    assert "where they had last read the same events" in report
    lines, *_ = commands_in(report)
    assert vsync(*lines) == 1
    assert blamed_in(vsync.out).keys() == blamed_in(report).keys()
    Path("fair.py").write_text(program.replace('= change["claim"]', '+= change["claim"]'))
    assert vsync(*lines) == 0
    assert "The replicas agree" in vsync.out


def test_explain_and_the_pages_go_to_the_divergence(vsync):
    report = report_of("plain")
    (trace,) = shlex.split(re.search(r"vsync explain (.*)", report)[1])
    assert vsync("explain", trace) == 1
    assert blamed_in(vsync.out).keys() == blamed_in(report).keys()
    for words in (["show", trace, "-o"], [*commands_in(report)[-1], "--page"]):
        assert vsync(*words, "run.html") == 1
        page = Path("run.html").read_text(encoding="utf-8")
        assert f'"opens_at":{max(map(int, blamed_in(report))) - 1},' in page
        assert page.count('<a href="#line-') == 6
    assert "event marked" in Trace(trace)._repr_html_()


def test_words_of_the_report_select_and_stop_and_others_say_that_they_do_not(vsync):
    report = report_of("plain")
    lines, _, steps = commands_in(report)
    in_table = re.search(r'delivers \{"claim.*? from n\d', report)[0]
    for words in (in_table, [*blamed_in(report).values()][-1], "claim=2", 'delivers {"cl... from n1'):
        vsync(*steps, "--only", words)
        assert re.search(r'delivers \{"claim', vsync.out)
        assert '"visit"' not in vsync.out
        assert vsync(*lines, "--until", words) == 0
        assert line_of("reader") in vsync.out
    vsync(*steps, "--only", "claim=7")
    assert "No event has 'claim=7'" in vsync.err
    assert vsync(*lines, "--until", "step 9999") == 2


def test_simulate_leads_to_the_update_with_different_results(vsync):
    Path("journals").mkdir()
    report = report_of("results", simulate, journal="journals/app.journal")
    assert ['"claim"' in text and "ABCAST" in text for text in blamed_in(report).values()] == [True] * 3
    assert vsync(*commands_in(report)[0]) == 1
    assert line_of("race") in vsync.out


def test_a_message_that_a_tool_handles_stops_where_the_application_waits(vsync):
    program = PROGRAM.replace("    async with fair:", '    m = tools.Map(fair, "m")\n    async with fair:')
    program = program.replace("await fair.serve()", 'await m.put("k", 1)\n        await fair.serve()')
    lines, *_ = commands_in(report_of("service", program=program))
    assert vsync(*lines, "--until", "n2 delivers m.put") == 0
    assert "The task of service waits at" in vsync.out


def test_a_change_between_events_is_named():
    early = "lambda change: (stand.update(change), group.abcast(change))[1]"
    program = PROGRAM.replace("group.cbcast", early).replace("Message):", "Message) and event.sender != group.me:")
    report = report_of("plain", program=program)
    assert "changes between two events" in report
    assert all('"claim"' in text for text in blamed_in(report).values())


def test_a_joiner_that_loads_another_state_is_named():
    program = PROGRAM.replace("json.loads(data)", '{"visits": 1}')
    report = report_of("plain", program=program)
    assert "joins, and then has another state" in report
    assert ["installs view 2" in text for text in blamed_in(report).values()] == [True]


def test_minimise_does_not_overwrite_its_input(vsync):
    Path("run.jsonl").write_text("mine")
    assert vsync("explain", "run.jsonl", "--minimise", "-o", "./run.jsonl") == 2
    assert "would overwrite" in vsync.err


@pytest.mark.long
@pytest.mark.skipif(not hasattr(os, "openpty"), reason="this system has no pseudo-terminals")
def test_the_debugger_opens_in_the_handler_of_each_matching_message():
    lines, *_ = commands_in(report_of("service"))
    keyboard, terminal = os.openpty()
    with open(keyboard, "wb", buffering=0) as keys, open(terminal, "rb") as stdin:
        keys.write(b"p change\nn\nc\np change\nq\n")
        words = as_process(*lines, "--until", 'delivers stand.update({"claim"')
        done = subprocess.run(words, stdin=stdin, capture_output=True, text=True, timeout=120, check=True)
    assert re.findall(r"\(Pdb\) \{'claim': (\d)", done.stdout) == ["1", "2"]


def test_the_replicas_are_compared_however_the_journals_of_a_run_are_named(vsync):
    (_, folder, *options), *_ = commands_in(report_of("plain"))
    names = [*map(str, Path(folder).glob("*.journal"))]
    assert vsync("replay", *names, *options) == 1
    assert "still differ" in vsync.out
    vsync("replay", names[0], *options)
    assert "not compared" in vsync.err


@pytest.mark.long
def test_whole_lines_of_the_report_select_and_stop(vsync):
    report = report_of("service", schedule=[("crash", 3, 0.9, 0.5)])
    lines, _, steps = commands_in(report)
    for pattern in (r"step \d+: .*", r"\d+  [\d.]+ s  n. calls .* in step \d+\)"):
        words = re.search(pattern, report)[0]
        vsync(*steps, "--only", words)
        assert "No event has" not in vsync.err
        assert vsync(*lines, "--until", words) == 0
    assert vsync(*lines, "--until", "n3 crashes") == 0
    assert re.findall(r"(n\d) is at the end of its journal", vsync.out) == ["n3"]


@pytest.mark.parametrize("module", [".stands", "market.stands"])
def test_the_program_may_be_a_file_of_a_package(vsync, module):
    (*words, _), *_ = commands_in(report_of("plain"))
    Path("market").mkdir()
    Path("market/__init__.py").touch()
    Path("market/stands.py").write_text(PROGRAM)
    Path("market/app.py").write_text(f"from {module} import plain")
    assert vsync(*words, "market/app.py:plain") == 1
    assert "still differ" in vsync.out


def test_a_script_may_have_the_name_of_its_package(vsync):
    (*words, _), *_ = commands_in(report_of("plain"))
    Path("market").mkdir()
    Path("market/__init__.py").touch()
    Path("market/market.py").write_text(f"{PROGRAM}\nvsync.run(plain)")
    assert vsync(*words, "market/market.py:plain") == 1
    assert "still differ" in vsync.out


FAILING = """
import asyncio, pytest, vsync

async def main(node):
    async with node.join("fair") as group:
        cancelled = asyncio.Future()
        cancelled.cancel()
        try:
            {}
        finally:
            await asyncio.sleep({})
"""


@pytest.mark.parametrize(("line", "cleanup"), [("assert 0", 30), ("pytest.fail('no')", 0), ("await cancelled", 0)])
def test_what_fails_a_search_in_main_fails_its_replay(vsync, line, cleanup):
    """Also if the run ends during a cleanup, or the error is no `Exception`."""
    Path("fair.py").write_text(FAILING.format(line, cleanup))
    with pytest.raises((AssertionError, RuntimeError, pytest.fail.Exception)) as caught:
        search(runpy.run_path("fair.py")["main"], seconds=1, schedule=[])
    (words,) = commands_in("\n".join(caught.value.__notes__))
    assert vsync(*words, "--main", "fair.py") == 1
    assert "The application raises an exception" in vsync.out
    Path("fair.py").write_text(FAILING.format("pass", cleanup))
    vsync(*words, "--main", "fair.py")
    assert "The application raises an exception" not in vsync.out


LISTENER = """
import asyncio

async def main(node):
    async with node.join("fair") as group:
        for turn in range(5 * (node.number == 2)):
            await asyncio.sleep(1)
            await group.abcast(turn)
        async for event in group:
            if getattr(event, "body", None) == {}:
                await group.abcast("new")
"""


@pytest.mark.parametrize("python", [None, "3.99.0"])
@pytest.mark.parametrize("turn", [1, 4])
def test_a_further_call_differs_although_the_recorded_node_was_never_closed(vsync, monkeypatch, turn, python):
    Path("fair.py").write_text(LISTENER.format(-1))
    simulate(runpy.run_path("fair.py")["main"], nodes=2, seconds=8, journal="fair.journal")
    if python:
        monkeypatch.setattr("platform.python_version", lambda: python)
    assert vsync("replay", "fair.journal", "--main", "fair.py") == 0
    Path("fair.py").write_text(LISTENER.format(turn))
    assert vsync("replay", "fair.journal", "--main", "fair.py") == 1
    assert 'abcast("new")' in vsync.out


def test_the_report_has_long_bodies_and_the_field_that_differs_but_its_file_has_neither():
    report = report_of("plain", program=PROGRAM.replace('{"claim"', '{"note": "x" * 50, "claim"'))
    assert all('"claim"' in text for text in blamed_in(report).values())
    assert re.search(r"Afterwards, state\['owner'\] is \d at n\d, but \d at n\d", report)
    assert "Afterwards" not in Path(re.search(r"is in (\S+\.txt)", report)[1]).read_text()


def test_a_call_is_selected_by_its_words_with_its_line(vsync):
    lines, *_ = commands_in(report_of("plain"))
    for note in (line_of("race"), f"CBCAST, {line_of('race')}"):
        vsync(*lines, "--step", "--only", f'to "fair"   ({note})')
        assert "No event has" not in vsync.err


def test_a_read_with_a_timeout_stops_in_the_reader_and_not_in_save(vsync, caplog):
    program = PROGRAM.replace("async for event in group:", "while event := await asyncio.wait_for(anext(group), 50):")
    _, stop, _ = commands_in(report_of("plain", program=program))
    vsync(*stop)
    assert f"({line_of('reader')})" in vsync.out
    assert "pdb would open" in vsync.out
    assert "restarting" not in vsync.err + caplog.text


def test_libraries_and_generated_methods_are_not_the_application():
    assert [*filter(is_application, ["<string>", sortedcontainers.__file__, __file__])] == [__file__]


SCRIPT = """
import pickle, sys
from vsync.testing import simulate

class Bid: pass

async def main(node):
    for name in "ab":
        async with node.join(name) as group:
            await group.abcast(pickle.dumps(Bid()))
            await anext(group)
            assert isinstance(pickle.loads((await anext(group)).body), Bid)
        # end

if __name__ == "__main__":
    simulate(main, nodes=1, journal="fair.journal")
"""


@pytest.mark.parametrize(("end", "code"), [("", 0), ("sys.exit()", 1)])
def test_a_script_replays_with_its_pickled_classes_unless_it_now_exits_early(vsync, end, code):
    Path("fair.py").write_text(SCRIPT)
    subprocess.run([sys.executable, "fair.py"], check=True, timeout=120)
    Path("fair.py").write_text(SCRIPT.replace("# end", end))
    assert vsync("replay", "fair.journal", "--main", "fair.py") == code
    assert ('in the journal: join("b")' in vsync.out) == bool(end)


def test_each_of_several_saved_runs_has_its_replicas_compared(vsync):
    (_, folder, *options), *_ = commands_in(report_of("plain"))
    shutil.copytree(folder, "another")
    assert vsync("replay", folder, "another", *options) == 1
    assert vsync.out.count("still differ") == 2
    Path("fair.py").write_text(PROGRAM.replace('= change["claim"]', '+= change["claim"]'))
    assert vsync("replay", folder, "another", *options) == 0


@pytest.mark.long
def test_a_run_that_fails_decides_the_exit_code_beside_one_without_a_verdict(vsync, monkeypatch):
    (_, folder, *options), *_ = commands_in(report_of("plain"))
    shutil.copytree(folder, "another")
    monkeypatch.setattr(JournalRun, "_doubt_about", lambda run, *_: "old" * ("another" in str(run._contents.path)))
    Path("fair.py").write_text(PROGRAM.replace('send("visit")', 'send("look")'))
    assert vsync("replay", "another", *options) == 2
    assert vsync("replay", folder, "another", *options) == 1
    assert vsync("replay", min(Path(folder).glob("*.journal*")), max(Path("another").glob("*.journal*")), *options) == 1


def test_the_report_knows_of_the_setting_journal(vsync):
    """The states are compared only in the journals that a search saves itself, so it must not suggest others."""
    Path("mine").mkdir()
    report = report_of("results", simulate, journal="mine/app.journal")
    assert "journal=" not in report
    assert vsync(*commands_in(report)[0]) == 1
    report = report_of("plain", schedule=[], journal="mine/app.journal")
    assert "without journal=" in report
    assert not commands_in(report)


def test_a_stop_says_if_an_earlier_call_has_differed(vsync):
    _, stop, _ = commands_in(report_of("plain"))
    Path("fair.py").write_text(PROGRAM.replace('send("visit")', 'send("look")'))
    assert vsync(*stop) == 0
    assert 'cbcast("look")' in vsync.out


BESIDE_MAIN = """
import asyncio, pytest

async def check():
    pytest.fail("no")

async def main(node):
    async with node.join("fair"):
        {}
        await asyncio.sleep(30)
"""


@pytest.mark.parametrize("line", ["asyncio.create_task(check())", "kept = asyncio.create_task(check())"])
def test_what_fails_a_search_in_another_task_fails_its_replay(vsync, line):
    Path("fair.py").write_text(BESIDE_MAIN.format(line))
    with pytest.raises(pytest.fail.Exception) as caught:
        search(runpy.run_path("fair.py")["main"], seconds=1, schedule=[])
    (words,) = commands_in("\n".join(caught.value.__notes__))
    assert vsync(*words, "--main", "fair.py") == 1
    Path("fair.py").write_text(BESIDE_MAIN.format(line).replace('pytest.fail("no")', "pass"))
    assert vsync(*words, "--main", "fair.py") == 0


NUMBERED = """
from stalls import tickets

async def main(node):
    async with node.join("fair") as group:
        await group.abcast(next(tickets.numbers))
"""


@pytest.mark.parametrize("folder", ["here", "installed"])
def test_each_journal_finds_fresh_globals_in_the_package_of_the_program(vsync, monkeypatch, folder):
    """One package has no `__init__.py`, and the other is outside the working directory."""
    package = Path(folder, "stalls").resolve()
    package.mkdir(parents=True)
    (package / "tickets.py").write_text("numbers = iter(range(9))")
    (package / "app.py").write_text(NUMBERED)
    if folder == "installed":
        (package / "__init__.py").touch()
        Path("here").mkdir()
    monkeypatch.chdir("here")
    monkeypatch.syspath_prepend(package.parent)
    simulate(runpy.run_path(str(package / "app.py"))["main"], nodes=1, journal="one.journal")
    shutil.copy("one.journal", "two.journal")
    del sys.modules["stalls"], sys.modules["stalls.tickets"]
    assert vsync("replay", ".", "--main", "stalls.app") == 0
