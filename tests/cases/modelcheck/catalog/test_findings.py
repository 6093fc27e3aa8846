"""What TLC finds in a model is reported in the words of the specification, and can be drawn."""

import re
from pathlib import Path

import pytest
from rich.text import Text

from support.command_line import CommandLine, unwrapped
from support.pictures import all_words, cards_at, playbacks_in, steps_in
from vsync.check.checker import check_file
from vsync.cli.modelcheck.counterexamples import shortened
from vsync.modelcheck.tla.behaviours import Behaviour, write_trace
from vsync.modelcheck.tla.changes import describe, describe_changes
from vsync.modelcheck.tla.values import read_state, read_value

CLOCK = r"""
---- MODULE Clock ----
EXTENDS Naturals, Sequences
VARIABLES hour, rung
Tick(n) == hour' = (hour + n) % 12 /\ UNCHANGED rung
Ring == hour = 4 /\ rung = <<>> /\ rung' = Append(rung, hour) /\ UNCHANGED hour
Next == Ring \/ \E n \in {2} : Tick(n)
Spec == hour = 0 /\ rung = <<>> /\ [][Next]_<<hour, rung>>
Silent == rung = <<>>
Noon == <>(hour = 1)
====
"""
MODELS = """
[Clock]
checks = "Clock"
kind = "safety"
tier = "quick"
verdict = "violated"
by = "Silent"
note = "it rings at four"

[ClockStops]
module = "Clock"
checks = "Stopping"
kind = "liveness"
tier = "quick"
verdict = "violated"
by = "Noon"
note = "it may stop"
"""


@pytest.fixture
def clock(tmp_path: Path) -> Path:
    """A specification whose models are violated: one at the fourth state, one forever."""
    (tmp_path / "Clock.tla").write_text(CLOCK)
    (tmp_path / "Clock.cfg").write_text("CHECK_DEADLOCK FALSE\nSPECIFICATION Spec\nINVARIANT Silent\n")
    (tmp_path / "ClockStops.cfg").write_text("CHECK_DEADLOCK FALSE\nSPECIFICATION Spec\nPROPERTY Noon\n")
    (tmp_path / "models.toml").write_text(MODELS)
    return tmp_path


@pytest.mark.long
@pytest.mark.java
def test_what_is_found_is_reported_state_by_state(vsync: CommandLine, clock: Path) -> None:
    """Each state has the action that led to it, with its arguments, and only what that changed."""
    assert vsync("models", "ClockStops", "--spec-directory", clock) == 0
    assert "Nothing happens any more." in vsync.out
    assert vsync("models", "Clock", "--spec-directory", clock, "--json") == 0
    told = [(step["state"], step["action"], step["changes"]) for step in vsync.json["found"]]
    assert told[1:] == [(2, "Tick(2)", ["hour = 2"]), (3, "Tick(2)", ["hour = 4"]), (4, "Ring", ["rung = <<4>>"])]


def test_a_long_counterexample_is_shortened() -> None:
    """Its beginning and its end are printed, with how many steps are between them."""
    lines = [Text(str(number)) for number in range(190)]
    first, note, last = shortened(lines)[74:77]
    assert (str(first), str(last)) == ("74", "115")
    assert "40 steps" in str(note)
    assert shortened(lines[:150]) == lines[:150]


@pytest.mark.long
@pytest.mark.java
def test_what_is_found_can_be_read_and_checked(vsync: CommandLine, tmp_path: Path, clock: Path) -> None:
    """`--counterexamples` writes each run; where processes see something, as a trace that the checkers know."""
    kept = tmp_path / "kept"
    assert vsync("models", "MCVirtualSynchrony_AnySet", "--counterexamples", kept) == 0
    assert "violates VirtualSynchrony" in (kept / "MCVirtualSynchrony_AnySet.txt").read_text()
    assert vsync("check", kept / "MCVirtualSynchrony_AnySet.jsonl") == 1
    assert "VirtualSynchrony" in vsync.out
    assert vsync("models", "MCFlush_ForwardsNothing", "--counterexamples", kept) == 0
    (playback,) = playbacks_in(kept / "MCFlush_ForwardsNothing.html")
    told = re.findall(r"(?m)^\d+  (.*)", (kept / "MCFlush_ForwardsNothing.txt").read_text())
    assert [step["caption"] for step in steps_in(playback)] == told, "the page has the steps of the story"
    assert all(words in all_words(playback) for words in ("Flush for view 2: empty", "flushing for view 2", "m1"))
    assert playback["marked"]
    assert told[-1] in unwrapped(vsync.out), "the story is printed, too"
    beside = (kept / "MCFlush_ForwardsNothing.html").read_text().partition("<body>")[2].partition("<details")[0]
    assert "The planted bug: " in beside
    assert not re.search(r"\bline \d|<b>Flush\.", beside), "it cites steps, and does not explain a correct flush"
    assert {*re.findall(r"step \d+", vsync.out)} <= {*re.findall(r"step \d+", beside)} != set()
    waiting = [cards_at(playback, step)["p3"] for step in range(playback["count"])]
    delivers = next(step for step, caption in enumerate(told) if "p3 delivers m1" in caption)
    assert ["waiting m1" in card for card in waiting[delivers - 1 : delivers + 1]] == [True, False]
    assert vsync("models", "Clock", "--spec-directory", clock, "--counterexamples", kept / "clock") == 0
    assert [path.name for path in (kept / "clock").iterdir()] == ["Clock.txt"], "no process sees anything there"


@pytest.mark.parametrize(
    ("written", "words"),
    [
        ('[type |-> "data", view |-> 2, messages |-> {}]', "data [view 2]"),
        ("(p1 :> {1, 2} @@ p2 :> {})", "[p1 {1, 2}]"),
        ('[id |-> 3, members |-> <<"a", "b">>]', "view 3 (a b)"),
        ("<<-1, TRUE, 1..3>>", "<<-1, true, {1, 2, 3}>>"),
    ],
)
def test_values_are_described_in_few_words(written: str, words: str) -> None:
    """A value that TLC writes is reported as what it stands for, without what is empty."""
    assert describe(read_value(written)) == words


def test_only_changes_are_described() -> None:
    """Of a function only the places that are different, of a set only what it gains and loses."""
    before = read_state("/\\ f = (p1 :> {1} @@ p2 :> {2})\n/\\ g = 7")
    after = read_state("/\\ f = (p1 :> {1} @@ p2 :> {3})\n/\\ g = 7")
    assert describe_changes(before, after) == ["f[p2] gains 3", "f[p2] loses 2"]


def event(kind: str, view: int, members: str, message: tuple = ()) -> str:
    """An event of a history, as TLC prints it."""
    return (
        f'[event |-> "{kind}", view |-> [id |-> {view}, members |-> <<{members}>>], primitive |-> "cbcast", '
        f"message |-> <<{', '.join(map(str, message))}>>, sender |-> {{}}, state |-> <<>>]"
    )


FIRST, SECOND = event("install", 1, "p, q, r"), event("install", 2, "p, q")
SENT, DELIVERED = (event(kind, 1, "p, q, r", ("r", 1)) for kind in ("multicast", "deliver"))


@pytest.mark.parametrize(
    ("p", "q", "r", "to", "violated"),
    [
        ([SECOND], [DELIVERED, SECOND], [SENT], "p, q", ["VirtualSynchrony"]),
        ([SECOND], [DELIVERED, SECOND], [SENT], "q", []),
        ([SECOND], [SECOND], [SENT], "p, q", []),
        ([], [], [SENT, event("install", 2, "p, r")], "p, q, r", ["Atomicity"]),
    ],
    ids=["lost in a list", "not for the other", "lost by all", "lost before any delivery"],
)
def test_the_checker_sees_a_lost_message_in_a_counterexample(p, q, r, to, violated, tmp_path: Path) -> None:
    """Even if the run lacks what the rules of a trace go by: a group, or any delivery."""
    p, q, r = (", ".join([FIRST, *events]) for events in (p, q, r))
    history = read_value(f"(p :> <<{p}>> @@ q :> <<{q}>> @@ r :> <<{r}>>)")
    state = {"history": history, "lists": read_value(f"{{[id |-> <<r, 1>>, to |-> {{{to}}}]}}")}
    write_trace(Behaviour(variables=tuple(state), states=(state,)), tmp_path / "run.jsonl", source="TLC")
    assert [each.guarantee for each in check_file(tmp_path / "run.jsonl").violations] == violated
