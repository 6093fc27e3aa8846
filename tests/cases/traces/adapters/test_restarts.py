"""A member that restarts under its name is imported as a new process, or refused if the logs do not show which."""

import json
from pathlib import Path

import pytest

from cases.traces.adapters.test_patterns import GOT, HEAD, RULES, SEND, START, VIEW, imported, rule
from vsync.errors import InputError

AGAIN = "c (start 2)"
LOGS = {
    "a": "I am a; view 1: a b c; got 1 from c; view 2: a b; view 3: a b c; got 2 from c",
    "b": "I am b; view 1: a b c; got 1 from c; view 2: a b; view 3: a b c; got 2 from c",
    "c": "I am c; view 1: a b c; sent 1; got 1 from c; I am c; view 3: a b c; sent 2; got 2 from c",
}


@pytest.fixture(autouse=True)
def in_a_folder(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)


def files(**changed):
    return {f"{name}.log": lines.replace("; ", "\n") + "\n" for name, lines in (LOGS | changed).items()}


def checked(vsync, system, logs):
    Path("p.toml").write_text(HEAD + START + RULES)
    for name, text in logs.items():
        Path(name).write_text(text)
    assert vsync("import", system, *logs, "-o", "t.jsonl") == 0, vsync.err
    return vsync("check", "t.jsonl")


@pytest.mark.parametrize("rules", [RULES, VIEW + GOT + rule("ignore", "sent")], ids=["multicasts", "no multicasts"])
def test_views_and_senders_mean_the_start_of_their_time(rules):
    events = imported(HEAD + START + rules, files())
    of_a = [event for event in events if event["process"] == "a"]
    assert [event["view"]["members"][-1] for event in of_a if "view" in event] == ["c", "b", AGAIN]
    assert [event["sender"] for event in of_a if "sender" in event] == ["c", AGAIN]
    assert [event["message"] for event in events if event["process"] == AGAIN and "sender" in event] == ["c:2"]
    assert "crash" not in {event["event"] for event in events}


def test_a_correct_run_holds(vsync):
    assert checked(vsync, "p.toml", files()) == 0, vsync.out


@pytest.mark.parametrize(
    ("changed", "guarantee"),
    [
        ({"c": LOGS["c"] + "; got 2 from c"}, "NoDuplication"),
        ({"b": LOGS["b"].replace("got 1 from c; ", "")}, "VirtualSynchrony"),
    ],
)
def test_a_restart_hides_no_violation(vsync, changed, guarantee):
    assert checked(vsync, "p.toml", files(**changed)) == 1
    assert guarantee in vsync.out


def test_a_late_message_is_of_the_start_that_multicast_it():
    """The receiver's view already lists the next start."""
    events = imported(HEAD + START + RULES, files(b="I am b; view 1: a b c; view 3: a b c; got 1 from c"))
    assert [event["sender"] for event in events if event["process"] == "b" and "sender" in event] == ["c"]


def test_a_destination_is_the_start_that_delivers_or_else_that_of_the_view():
    direct = rule("multicast", r"told (?P<to>\w) (?P<message>\w+)") + rule("deliver", r"heard (?P<message>\w+)")
    logs = {
        "a.log": "I am a\nview 1: a c\ntold c x\ntold c y\nview 2: a c\ntold c z\n",
        "c.log": "I am c\nview 1: a c\nI am c\nview 2: a c\nheard y\n",
    }
    assert [event["to"] for event in imported(HEAD + START + VIEW + direct, logs) if "to" in event] == [
        ["c"],
        [AGAIN],
        [AGAIN],
    ]


def test_the_first_start_may_be_before_the_beginning_of_the_log():
    named = rule("install", r"(?P<process>\w) has (?P<view>\d): (?P<members>.*)")
    events = imported(HEAD + START + named, {"c.log": "c has 4: c\nI am c\nc has 6: c\nI am c\nc has 7: c\n"})
    assert [event["view"]["members"] for event in events] == [["c"], [AGAIN], ["c (start 3)"]]


def test_each_pid_of_a_journal_keeps_its_start():
    """The last line of the old process is logged after the new one has started."""
    lines = [(7, "I am c"), (7, "view 1: c"), (8, "I am c"), (7, "sent 1"), (8, "view 2: c")]
    journal = "".join(f"Mar 01 12:00:00 h app[{pid}]: {text}\n" for pid, text in lines)
    assert [event["process"] for event in imported(HEAD + START + RULES, {"c.log": journal})] == ["c", "c", AGAIN]


def test_the_notes_of_a_client_may_repeat_its_name_too(vsync):
    notes = {
        "a.log": ["me a", "view 0 a c", "view 1 a", "view 2 a c", "deliver c 1"],
        "c.log": ["me c", "view 0 a c", "me c", "view 2 a c", "send 1", "deliver c 1"],
    }
    logs = {name: "".join(f"vsync: {note}\n" for note in own) for name, own in notes.items()}
    assert checked(vsync, "jgroups", logs) == 0, vsync.out
    senders = {json.loads(line).get("sender") for line in Path("t.jsonl").read_text().splitlines()}
    assert senders == {None, AGAIN}


REFUSED = {
    "no numbers": (rule("install", r"view \d: (?P<members>.*)") + SEND + GOT, {}, "c.log:5: .*without numbers"),
    "no view": (RULES, {"c": "I am c; view 1: a b c; I am c"}, "c.log:3: .*logs no view"),
    "a view of its own": (RULES, {"c": "I am c; view 1: a b c; I am c; view 1: c; view 3: a b c"}, "is not above"),
    "a multicast twice": (RULES, {"c": LOGS["c"].replace("sent 2", "sent 1")}, "c.log:7: 'c:1' .* at c.log:3"),
    "a delivery twice": (VIEW + GOT, {"a": LOGS["a"].replace("got 2", "got 1")}, "a.log:6: 'c:1' .* at a.log:3"),
    "a receiver without a view": (VIEW + GOT, {"a": "I am a; got 1 from c"}, "a.log:2: .*no view of a"),
    "a supervisor": (RULES + rule("crash", r"killed (?P<process>\w)"), {"s": "killed c"}, "c.log:1 and s.log:1"),
    "two logs": (RULES, {"d": "I am c; view 4: c"}, "d.log:1: .*in another log"),
}


@pytest.mark.parametrize(("rules", "changed", "problem"), REFUSED.values(), ids=REFUSED)
def test_starts_that_cannot_be_told_apart_are_refused(rules, changed, problem):
    with pytest.raises(InputError, match=f"{problem}.*give the process a new name each time it starts"):
        imported(HEAD + START + rules, files(**changed))
