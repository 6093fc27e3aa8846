"""Each lab can be won against its mutant, and not against the right protocol."""

import re
from itertools import combinations, permutations, product
from pathlib import Path
from xml.etree import ElementTree

import pytest

from support import effort
from support.lessons import ALL, LABS, solution_of
from support.short_logs import add_conflict
from vsync import Trace
from vsync.learn.checking import faults_of
from vsync.learn.facts import trace_of
from vsync.learn.frames import frame_of
from vsync.learn.grading import winning_run
from vsync.learn.mistakes import protocol, right
from vsync.learn.run import LessonRun, Setting
from vsync.learn.schedules import played, random_run, violated_in


@pytest.fixture(autouse=True)
def in_a_folder(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)


@pytest.mark.parametrize("lesson", effort.sample(ALL, ALL[3]), ids=lambda lesson: lesson.folder.name)
def test_a_search_beats_the_mutant_and_not_the_right_protocol(lesson):
    assert [*faults_of(lesson)] == []


def test_a_lesson_is_faulty_if_the_right_protocol_settles_in_a_conflict(monkeypatch):
    def in_conflict(setting, *arguments):
        add_conflict((run := LessonRun(setting)).checker)
        return run

    monkeypatch.setattr("vsync.learn.checking.random_run", in_conflict)
    (fault,) = faults_of(LABS[0], runs=1)
    assert fault.startswith("the right protocol violates WeakTotalOrder")


ADVICE = {
    "hold": r"\b[Hh]old\b|held link",
    "step": "One step",
    "compare": "Side by side",
    "fork": r"\bFork\b",
    "crash": r"(to|must) crash|[Cc]rash [A-E]\b|\b(lose|drop) ",
    "join": r"add a member|one join",
    "timers": "timers",
    "send": r"\b[Ss]end\b|([A-E]|may|still|to) (multi|[ag]b)cast\b",
    "suspect": r"\b[Ss]uspect\b",
    "overtake": r"[Oo]vertake|each packet on a link",
}
"""The words with which a lab asks for a control, or for a kind of move."""


@pytest.mark.parametrize("lesson", LABS, ids=lambda lesson: lesson.folder.name)
def test_a_lab_advises_only_what_it_offers(lesson):
    (step,) = [step for step in lesson.steps if "lab" in step.keys]
    text = " ".join([step.prose, step.text("goal"), *(hint for _, hint in step.keys["hint"])])
    advised = {name for name, words in ADVICE.items() if re.search(words, text)}
    setting = lesson.lab.setting
    assert advised <= {*step.items("controls"), *setting.allows, *(["send"] if setting.sends else [])}


def wins(lesson, moves, *, may_skip=True):
    """Moves that the lab does not offer are skipped, or else they lose."""
    lab, moves = lesson.lab, [*lesson.lab.start, *moves]
    run = played(lab.setting, protocol(lab.mutant), moves)
    return lab.guarantee in violated_in(run) and (may_skip or run.made == moves)


def with_messages_of(lesson, moves):
    """The moves with the lab's own message in each multicast, so that no difference is only one of names."""
    for move in moves:
        who, verb, *_ = [*move.split(), ""]
        own = [send for send in lesson.lab.setting.sends if send.split()[0] == who and verb.endswith("casts")]
        yield from own or [move]


@pytest.mark.long
def test_each_lab_needs_an_idea_of_its_own():
    """No solution wins a later lab, even with its messages, and none can be played as it is to win an earlier one."""
    for earlier, later in combinations(LABS, 2):
        assert not wins(later, with_messages_of(later, solution_of(earlier))), (earlier.folder.name, later.folder.name)
        assert not wins(earlier, solution_of(later), may_skip=False), (later.folder.name, earlier.folder.name)


@pytest.mark.parametrize("lesson", LABS, ids=lambda lesson: lesson.folder.name)
def test_no_lab_is_won_by_sending_and_letting_it_run(lesson):
    assert wins(lesson, solution_of(lesson))
    for sends in permutations(send.replace("* multicasts *", "A multicasts m1") for send in lesson.lab.setting.sends):
        assert not wins(lesson, [*sends, "settle"])
        assert not wins(lesson, [move for send in sends for move in (send, "settle")])


@pytest.mark.parametrize(
    ("send", "allowed"),
    [
        ("A multicasts *", ["A multicasts x", "A multicasts y"]),
        ("* multicasts x", ["A multicasts x", "B multicasts x"]),
        ("B abcasts y", ["B abcasts y"]),
    ],
)
def test_a_star_in_a_send_is_any_sender_or_any_text(send, allowed):
    """The other words must match, and each text is sent once."""
    run = LessonRun(Setting(sends=(send,)))
    moves = [" ".join(words) for words in product("ABZ", ("multicasts", "abcasts"), "xy")]
    assert [*filter(run.allows, moves)] == allowed
    run.make(allowed[0])
    assert not run.allows(allowed[0])


def test_the_lab_on_views_is_not_won_by_two_joins_and_letting_it_run():
    for one, other in product(("join A", "join B"), repeat=2):
        assert not wins(ALL[6], [one, other, "settle"])
        assert not wins(ALL[6], [one, "settle", other, "settle"])


@pytest.mark.parametrize("rest", [[], ["settle"]])
def test_the_lab_on_abcast_speaks_of_the_guarantee_of_the_assignment_and_of_nothing_uniform(rest):
    lab = ALL[4].lab
    moves = [*lab.start, *solution_of(ALL[4]), *rest]
    frame = frame_of(played(lab.setting, protocol(lab.mutant), moves, recording=True))
    assert [each["guarantee"] for each in frame["violations"]] == [lab.guarantee] == ["WeakTotalOrder"]
    assert not re.findall("uniform|StrongTotalOrder|ReliableTotalOrder", str(frame | {"variables": ()}))


def test_the_verdict_of_a_lab_cites_the_numbers_that_its_events_have_in_the_picture() -> None:
    lab = ALL[7].lab
    frame = frame_of(played(lab.setting, protocol(lab.mutant), [*lab.start, *solution_of(ALL[7])], recording=True))
    found = frame["violations"][0]
    argument = " ".join([*found["because"], found["however"]])
    assert "line" not in argument
    assert {*re.findall(r"(?:events?|and) (\d+)", argument)} == {"1", "2", "3", "4", "5"}


@pytest.mark.long
def test_free_play_breaks_nothing():
    for seed in effort.seeds(100, 400):
        assert not (run := random_run(Setting(), right, seed)).violations, run.made


@pytest.mark.java
@pytest.mark.main
def test_both_checkers_agree_on_each_lab(vsync):
    """The winning run breaks the lab's guarantee, and the same moves with the right protocol none."""
    for lesson in LABS:
        lab = lesson.lab
        won = winning_run(lab)
        if lab.setting.one_order:  # the lab knows early that both orders will be completed, but a trace has to show it
            won = played(lab.setting, protocol(lab.mutant), [*lab.start, *solution_of(lesson), "settle"])
        Path(f"{lesson.folder.name}-broken.jsonl").write_bytes(trace_of(won))
        Path(f"{lesson.folder.name}-right.jsonl").write_bytes(trace_of(played(lab.setting, right, won.made)))
    vsync("check", "--spec", "--json", ".")
    files = vsync.json["files"]
    assert [(each["verdict"], each["disagreement"]) for each in files] == [("violated", None), ("holds", None)] * len(
        LABS
    )
    for lesson, each in zip(LABS, files[::2], strict=True):
        by_tlc = each["spec"]["conflicts" if lesson.lab.setting.one_order else "violated"]
        assert not each["spec"]["accepted"]
        assert lesson.lab.guarantee in [found["guarantee"] for found in by_tlc]
    trace = Trace("04-causal-broken.jsonl")
    assert "However" in "".join(ElementTree.fromstring(trace._repr_html_()).itertext())
    assert "violated: Causal" in trace.check_result._repr_html_()
