"""`vsync replay`: its verdicts and exit codes for traces of this and of other versions, and `--step`."""

import contextlib
import json
import os
import re
import subprocess
from pathlib import Path
from typing import Any

import attrs
import pytest

from support.command_line import CommandLine, as_process, unwrapped
from vsync.cli.simulation.replay_steps import ActionFormatter
from vsync.files.locate import traces_directory
from vsync.sim.environment.moves import MOVES, move_from_json
from vsync.sim.replaying.move_words import describe_move, shown
from vsync.sim.scenario import bundled_scenarios, read_scenario
from vsync.sim.scenario_runner import run_scenario
from vsync.sim.world import World
from vsync.site import Site
from vsync.traces.writer import encoded

FIRST_RELEASE = traces_directory() / "released" / "0.1.0-1"


@pytest.fixture
def trace(tmp_path: Path) -> Path:
    """A trace of this version, with a crash, a join and multicasts."""
    return run_scenario(read_scenario(bundled_scenarios()["flush/join_during_a_flush"])).write(tmp_path / "run.jsonl")


def lines_of(trace: Path) -> list[dict[str, Any]]:
    return [json.loads(line) for line in trace.read_bytes().splitlines()]


def change_first_delivery(trace: Path, **header: Any) -> tuple[int, dict[str, Any]]:
    """Rename the message of the first delivery; return the number of its line, and the line as it was."""
    lines = lines_of(trace)
    index, delivery = next((index, line) for index, line in enumerate(lines) if line.get("event") == "deliver")
    lines[0], lines[index] = lines[0] | header, delivery | {"message": "1.1.1:99"}
    trace.write_bytes(b"".join(map(encoded, lines)))
    return index + 1, delivery


@pytest.mark.main
def test_a_simulation_is_checked_and_replayed(vsync: CommandLine, tmp_path: Path) -> None:
    """`check` accepts what `simulate` writes, and `replay` repeats it, also step by step."""
    trace = tmp_path / "3.jsonl"
    assert vsync("simulate", "--seed", "3", "-o", trace, "--json") == 0
    assert vsync.json["failure"] is None
    assert vsync.json["settled"] or vsync.json["blocked"]
    lines = vsync.json["lines"]
    assert lines == len(trace.read_bytes().splitlines())
    assert vsync("check", trace) == 0
    assert vsync("replay", trace) == 0
    assert f"{lines - 1} lines as recorded" in unwrapped(vsync.out)
    assert vsync("replay", trace, "--step", "--json") == 0
    assert (vsync.json["result"], vsync.json["lines"]) == ("exact", lines - 1)
    assert len(vsync.json["steps"]) == vsync.json["moves"]
    assert all(step["recorded"] == step["lines"] for step in vsync.json["steps"])


def test_a_difference_from_a_trace_of_this_version_is_a_fault(vsync: CommandLine, trace: Path) -> None:
    """The first one is reported with its line in the trace and in the replay."""
    number, delivery = change_first_delivery(trace)
    assert vsync("replay", trace) == 1
    assert f"line {number}: the trace has" in unwrapped(vsync.out)
    assert vsync("replay", trace, "--json") == 1
    assert (vsync.json["result"], vsync.json["departure"]) == ("differs", None)
    expected = {"line": number, "expected": delivery | {"message": "1.1.1:99"}, "came": delivery}
    assert vsync.json["difference"] == expected


def test_a_departure_from_a_trace_of_another_version_is_no_fault(vsync: CommandLine, trace: Path) -> None:
    """It has its own exit code and result, and is not an error."""
    number, delivery = change_first_delivery(trace, release="0.0.9")
    assert vsync("replay", trace) == 2
    assert (
        f"departs from the trace at line {number}: in the trace {delivery['process']} delivers 1.1.1:99"
        in unwrapped(vsync.out)
    )
    assert vsync("replay", trace, "--json") == 2
    assert [vsync.json[key] for key in ("result", "error", "failure")] == ["departed", None, None]
    assert vsync.json["departure"]["line"] == number


def test_an_old_trace_departs_at_one_line(vsync: CommandLine) -> None:
    """The line at which protocol steps first differ is another, and is not mentioned."""
    old = FIRST_RELEASE / "moves_of_an_earlier_form.jsonl.gz"
    assert vsync("replay", old, "--json") == 2
    line = vsync.json["departure"]["line"]
    assert vsync("replay", old, "--step") == 2
    assert re.findall(r"(?:differs?|departs from the trace) at line (\d+)", unwrapped(vsync.out)) == [str(line)]


def test_one_of_something_is_singular(vsync: CommandLine, trace: Path) -> None:
    """That holds in the summary and in the sentences for moves."""
    header, move, *_ = lines_of(trace)
    trace.write_bytes(encoded(header | {"release": "0.0.9"}) + encoded(move))
    vsync("replay", trace)
    assert "Repeated 1 of 1 move." in unwrapped(vsync.out)
    crash = move_from_json({"move": "crash_site", "site": "1.1", "lost": [["2.1", 1], ["3.1", 2]]})
    assert describe_move(crash).endswith("the last packet to 2.1 is lost; the last 2 packets to 3.1 are lost")


def test_an_old_trace_with_the_same_events_succeeds(vsync: CommandLine) -> None:
    """Only its protocol steps differ."""
    assert vsync("replay", FIRST_RELEASE / "waits_for_its_number.jsonl.gz", "--json") == 0
    assert [vsync.json[key] for key in ("result", "release", "departure")] == ["equivalent", None, None]
    assert vsync.json["difference"]


def test_a_bug_in_the_replay_of_an_old_trace_is_a_fault(vsync: CommandLine, monkeypatch: pytest.MonkeyPatch) -> None:
    """The exit code is that of a failure, not that of a departure."""
    monkeypatch.setattr(Site, "suspect", lambda *arguments: {}["bug"])
    assert vsync("replay", FIRST_RELEASE / "join_during_a_flush.jsonl.gz", "--json") == 1
    assert vsync.json["result"] == "failed"
    assert "KeyError" in vsync.json["failure"]["sentence"]


def test_an_old_trace_is_shown_as_it_was_recorded(vsync: CommandLine) -> None:
    """That includes the moves that this version cannot read, and their events."""
    assert vsync("replay", FIRST_RELEASE / "moves_of_an_earlier_form.jsonl.gz", "--step") == 2
    assert "Process 2.1.1 multicasts 'm1'" in vsync.out
    assert "{process:" not in vsync.out
    assert " 2.1.1 multicasts m1" in vsync.out
    assert "skipped in the replay: this version has no such move" in vsync.out


def test_steps_show_events_and_on_request_actions(vsync: CommandLine, trace: Path) -> None:
    """By default each event is shown with its line, and no action is."""
    lines = lines_of(trace)[1:]
    assert vsync("replay", trace, "--step", "--internal") == 0
    for number, line in enumerate(lines, start=2):
        assert "action" not in line or f"(line {number})" not in vsync.out
        assert "event" not in line or re.search(rf" {line['process']} .*\(line {number}\)", vsync.out)
    assert vsync("replay", trace, "--step", "--internal", "--actions") == 0
    assert all(f"(line {number})" in vsync.out for number, line in enumerate(lines, start=2) if "move" not in line)
    assert vsync.out.index("installs site view 1") < vsync.out.index("Flush!")
    assert " -> " not in vsync.out
    assert vsync("replay", trace, "--variables") == 2
    assert "--variables requires --step" in vsync.err


def test_only_the_changes_of_variables_are_shown(vsync: CommandLine, trace: Path) -> None:
    """A variable is shown when it first appears, and when it changes, then with both values."""
    assert vsync("replay", trace, "--step", "--internal", "--variables") == 0
    known: dict[tuple[object, ...], Any] = {}
    expected = []
    for line in lines_of(trace):
        for name, value in line.get("variables", {}).items():
            key = line.get("process") or line["site"], line["action"].startswith("SiteViews!"), name
            if key not in known or known[key] != value:
                expected.append(f"{name}: {f'{shown(known[key])} -> ' if key in known else ''}{shown(value)}")
            known[key] = value
    assert [row.strip() for row in vsync.out.splitlines() if row.startswith(" " * 12)] == expected


@pytest.mark.parametrize(
    ("name", "first", "second", "is_shared"),
    [
        ("known", {"action": "Flush!A"}, {"action": "Gbcast!B"}, True),
        ("known", {"action": "Flush!A"}, {"action": "SiteViews!B"}, False),
        ("donor", {"action": "StateTransfer!A", "group": "g"}, {"action": "StateTransfer!A", "group": "h"}, False),
        ("sender", *({"action": "Link!A", "arguments": {"q": q}} for q in "23"), False),
        ("linked", *({"action": "Link!A", "arguments": {"q": q}} for q in "23"), True),
    ],
)
def test_a_variable_is_compared_only_within_its_state_machine(
    name: str, first: dict[str, Any], second: dict[str, Any], is_shared: bool
) -> None:
    """The multicast protocols share one. There is one state transfer for each group, and one link for each peer."""
    lines = [(n, {"site": "1.1", "variables": {name: n}} | line) for n, line in enumerate((first, second), start=1)]
    last = ActionFormatter(with_variables=True).texts(lines)[-1]
    assert last.plain.endswith(f"{name}: 1 -> 2" if is_shared else f"{name}: 2")


def test_each_kind_of_move_has_its_own_sentence() -> None:
    """None of them is forgotten, or copied from another."""
    fields = dict.fromkeys(("source", "destination", "owner", "site", "suspected"), "1.1")
    fields |= dict.fromkeys(("process", "other", "group"), "1.1.1") | {"payload": "m"}
    fields |= {name: [] for name in ("sites", "contacts", "to", "lost", "cached")}
    fields |= {name: [] for name in ("of", "excludable", "spared", "voters", "witnesses", "evicted")}
    sentences = {
        describe_move(move_from_json({each.name: 1 for each in attrs.fields(kind)} | fields | {"move": name}))
        for name, kind in MOVES.items()
    }
    assert len(sentences) == len(MOVES)


def test_a_replay_waits_for_its_reader_on_a_terminal(trace: Path) -> None:
    """On a terminal, a key shows the next steps, or skips them; the verdict comes in any case."""
    ours, theirs = os.openpty()
    command = subprocess.Popen(as_process("replay", "--step", trace), stdin=theirs, stdout=theirs, stderr=theirs)
    os.close(theirs)
    output = ""
    for answer in ("", "3", "q"):
        while not output.rstrip(" ").endswith(">"):
            output += os.read(ours, 4096).decode()
        os.write(ours, f"{answer}\n".encode())
        output += "\n"
    with contextlib.suppress(OSError):  # the other end has been closed
        while more := os.read(ours, 4096):
            output += more.decode()
    os.close(ours)
    assert command.wait(timeout=60) == 0
    assert [number for number in range(9) if f"  {number}  " in output] == [0, 1, 2, 3, 4]
    assert "as recorded" in unwrapped(output)


def test_a_trace_without_moves_is_shown_but_not_repeated(vsync: CommandLine) -> None:
    """The message says how to record one that can be repeated."""
    trace = traces_directory() / "good" / "service" / "join.jsonl"
    assert vsync("replay", trace) == 2
    assert "without --service-only" in unwrapped(vsync.err)
    assert vsync("replay", trace, "--step") == 2
    assert vsync.out.startswith("   1  ")
    assert vsync("replay", trace, "--step", "--actions") == 2
    assert vsync.out.count("   (line ") == len(lines_of(trace)) - 1


def test_a_move_that_raises_amid_the_trace_did_not_fail_there(vsync, tmp_path, monkeypatch) -> None:
    """That holds even if it has first produced all its recorded lines."""
    trace, make = tmp_path / "run.jsonl", World.make
    assert vsync("scenario", "handover", "-o", trace) == 0
    assert vsync("replay", trace, trace) == 0
    assert "2 runs: 2 passed." in vsync.out
    monkeypatch.setattr(World, "make", lambda *arguments, **notes: (make(*arguments, **notes), 1 / 0))
    assert vsync("replay", trace) == 1
    assert "fails, unlike in the trace" in " ".join(vsync.out.split())
