"""The scenario language: parse errors, expectations that fail or are met, and released names."""

from __future__ import annotations

import re
from pathlib import Path
from textwrap import dedent

import pytest

from support.scenarios import HEAD, run_steps
from vsync.errors import InputError
from vsync.sim.scenario import FACTS, KINDS, STEPS, bundled_scenarios, parse_scenario, read_scenario
from vsync.sim.scenario_steps import Expect


def test_a_parse_error_gives_its_line_and_similar_forms() -> None:
    """Unknown sentences and packets, and reused message names, are rejected with the line and a similar form."""
    for steps, message in (
        ("1.1.1 strats", r"line 8: .*Did you mean: .*\{processes\} start\(s\)"),
        ("\nhold Dita from 1.1", r"line 9: .*Did you mean Data"),
        ("1.1.1 multicasts m1 to g\n1.1.1 multicasts m1 to g", r"line 9: .*in line 8\. Give each message its own name"),
        ("expect 1.1.1 delivers", r"line 8: .*deliver\(s\) \{message\}"),
    ):
        with pytest.raises(InputError, match=message):
            parse_scenario(HEAD + steps, "a scenario")
    for text, message in (
        ("A title\n", "the line --- is missing"),
        ("A title\n---\n", "header .* is incomplete"),
        (HEAD, "has no steps"),
    ):
        with pytest.raises(InputError, match=message):
            parse_scenario(text, "a scenario")


def test_a_file_is_read_however_it_is_saved(tmp_path: Path) -> None:
    """Trailing spaces, a byte-order mark and Windows line ends change nothing."""
    text = HEAD.replace("---", "---  ") + "the system begins with 1.1\nexpect not 1.1 is no more\n"
    saved = tmp_path / "mine.story"
    saved.write_bytes(b"\xef\xbb\xbf" + text.replace("\n", "\r\n").encode())
    assert read_scenario(saved) == parse_scenario(text.replace("---  ", "---"), "mine")


def failures_of(steps: str) -> tuple[str, ...]:
    """The failures of a scenario with two sites and one process each."""
    begin = "the system begins with 1.1 and 2.1\n1.1.1 and 2.1.1 start\n1.1.1 creates g\nrun\n2.1.1 joins g\nrun\n"
    return run_steps(begin + steps).failures


def test_each_kind_of_wrong_expectation_is_reported() -> None:
    """Each kind of expectation fails if it is wrong, and the report says what happened instead."""
    for steps, message in (
        ("expect 2.1.1 delivers m1", r"line 14: .*2\.1\.1 has delivered nothing"),
        ("expect 1.1.1 is in view 3 of g", r"line 14: .*1\.1\.1 is in view 2 with 1\.1\.1, 2\.1\.1"),
        ("expect not 1.1.1 is in view 2 of g", r"line 14: .*but it does"),
        ("expect never 2.1.1 delivers m1\n1.1.1 multicasts m1 to g\nrun", r"line 14: .*it does, at line \d+"),
        ("run until 2.1.1 delivers m1", r"it stops in line 14: .*no packet is left to arrive"),
        ("Data from 1.1 arrives at 2.1", r"it stops in line 14: .*no Data is in flight .* has nothing"),
        ("1.1.1 multicasts m1 to g\nrun\nexpect 2.1.1 delivers m1 in view 0 of g", r"line 16: "),
        ("1.1.1 multicasts m1 to g\nrun\nexpect not m1 comes to 2.1 by everything from 1.1", r"line 16: .*but it does"),
        ("hold Flush from 1.1\nrun", r"line 14: .*not held back any packet"),
        ("3.1.1 leaves g", r"it stops in line 14: .*3\.1\.1 is not running"),
        ("1.1.1 leaves h", r"it stops in line 14: .*no group named h"),
        ("the timer join of 1.1 goes off", r"it stops in line 14: .*timer join of 1\.1 is not set"),
        ("the scenario begins\nexpect 1.1 sends Data", r"line 15: .*1\.1 has sent nothing"),
    ):
        (failure,) = failures_of(steps)
        assert re.search(message, failure), failure


def test_the_multicasts_of_a_batch_arrive_each_in_its_order() -> None:
    """What is multicast during a flush is sent as one batch after it. Facts see each message in there."""
    steps = """\
        the system begins with 1.1, 2.1 and 3.1
        1.1.1 and 2.1.1 start
        1.1.1 creates g
        run
        2.1.1 joins g
        run
        3.1 crashes
        1.1 and 2.1 suspect 3.1
        run until Flush is in flight from 1.1 to 2.1
        1.1.1 multicasts m1 to g
        1.1.1 multicasts m2 to g
        1.1.1 multicasts m3 to g
        run with timers
        expect m2 comes to 2.1 by Data from 1.1
        expect m2 comes to 2.1 before m3
        expect not m3 comes to 2.1 before m2
    """
    assert run_steps(dedent(steps)).failures == ()


@pytest.mark.parametrize("step", ["expect", "expect not", "expect never", "run until"])
def test_a_misspelled_action_is_reported_with_a_suggestion(step: str) -> None:
    """Nobody can take it, so a step that denies it would check nothing."""
    (failure,) = failures_of(f"{step} 1.1 takes Flush!Foward")
    assert re.search(r"line 14: .*unknown action 'Flush!Foward'\. Did you mean Flush!Forward\?", failure)


@pytest.mark.parametrize("action", ["Flush!Crash", "Lease!Grant", "Lifecycle!Join", "Flush!Agree", "Abcast!Crash"])
def test_an_action_of_this_or_an_earlier_release_may_be_denied(action: str) -> None:
    """That includes those of the environment, and those of state machines that the simulator does not import."""
    assert failures_of(f"expect never 1.1 takes {action}") == ()


@pytest.mark.parametrize(
    ("old", "present"),
    [
        ("the story begins", "the scenario begins"),
        ("expect Data is under way from 1.1 to 2.1", "expect Data is in flight from 1.1 to 2.1"),
    ],
)
def test_a_phrase_of_a_stored_scenario_keeps_its_meaning(old: str, present: str) -> None:
    (stored,) = parse_scenario(HEAD + old, "stored").steps
    (written_today,) = parse_scenario(HEAD + present, "today's").steps
    assert stored.step == written_today.step


def test_true_expectations_are_met() -> None:
    """The same expectations are met in a run in which they are true."""
    assert failures_of("expect never 1.1.1 delivers m2\n1.1.1 multicasts m1 to g\nrun until 2.1.1 delivers m1") == ()
    assert failures_of("hold Data from 1.1\n1.1.1 multicasts m1 to g\nrun\nexpect not 2.1.1 delivers m1") == ()
    assert (
        failures_of("1.1.1 multicasts m1 to g\n1.1.1 calls flush\nrun with timers\nexpect the flush of 1.1.1 returns")
        == ()
    )


def test_a_delivery_after_rejoining_is_not_in_the_view_that_was_left() -> None:
    """The process never installs the view that follows that one."""
    steps = "2.1.1 leaves g\nrun\n2.1.1 joins g\nrun\n1.1.1 multicasts m1 to g\nrun\n"
    facts = "expect 2.1.1 delivers m1 in view 4 of g\nexpect not 2.1.1 delivers m1 in view 2 of g"
    assert failures_of(steps + facts) == ()


def test_a_message_is_ordered_against_a_setting() -> None:
    """Both on arrival and on delivery, where the same setting may be made again."""
    steps = """\
        1.1.1 multicasts m1 to g
        run
        1.1.1 sets colour=red in g
        run
        1.1.1 multicasts m2 to g
        run
        expect m1 comes to 2.1 before colour=red
        expect not m2 comes to 2.1 before colour=red
        expect not 2.1.1 delivers m2 before colour=red
        1.1.1 sets colour=red in g
        run
        expect 2.1.1 delivers m2 before colour=red
    """
    assert failures_of(dedent(steps)) == ()


def test_the_bundled_scenarios_use_each_form() -> None:
    """The bundled scenarios use each form of the language."""
    used = {type(n.step) for file in bundled_scenarios().values() for n in read_scenario(file).steps}
    facts = {
        type(n.step.fact)
        for f in bundled_scenarios().values()
        for n in read_scenario(f).steps
        if isinstance(n.step, Expect)
    }
    unused = {kind.__name__ for kind in (*STEPS.values(), *FACTS.values()) if kind not in used | facts}
    assert unused == set()
    assert {"Propounded", "Accepted", "Commitment", "Flush", "Ready"} <= KINDS


def test_a_proposal_has_its_released_word_and_the_name_of_its_class() -> None:
    """Both words name the same packet, in steps and in facts."""
    begin = "the system begins with 1.1, 2.1 and 3.1\n3.1 crashes\n1.1 and 2.1 suspect 3.1\n"
    for word in ("Propounded", "ViewProposal"):
        result = run_steps(f"{begin}hold {word} from 1.1\nrun\nexpect {word} is in flight from 1.1 to 2.1")
        assert (result.failures, result.met) == ((), 1)


def test_a_refusal_concerns_a_group_also_when_it_has_no_members() -> None:
    """The site has forgotten the name by then."""
    steps = "1.1.1 leaves g\n2.1.1 leaves g\nrun\n1.1.1 sets a=b in g\nrun\n"
    assert failures_of(steps + "expect 1.1.1 is refused g: only a member configures it") == ()


def test_a_state_that_was_reset_counts_as_transferred() -> None:
    """The donor fails, and one joiner gives the initial state to the other."""
    steps = """\
        the system begins with 1.1, 2.1 and 3.1
        1.1.1, 2.1.1 and 3.1.1 start
        1.1.1 creates g
        run
        2.1.1 and 3.1.1 join g with its state
        run until StateBlock is in flight from 1.1 to 2.1
        hold StateBlock from 1.1
        run
        expect not 3.1.1 has the state of g
        1.1 crashes
        2.1 and 3.1 suspect 1.1
        run
        expect 2.1.1 takes StateTransfer!Found
        expect 2.1.1 has the state of g
        expect 3.1.1 has the state of g
    """
    assert run_steps(dedent(steps)).failures == ()


def test_what_has_happened_in_a_group_stays_true_when_its_name_is_reused() -> None:
    """A name in a fact stands for each group that has had it."""
    steps = "1.1.1 multicasts m to g\n1.1.1 leaves g\nrun\n2.1.1 leaves g\nrun\n2.1.1 creates g\nrun\n"
    facts = ("1.1.1 is out of g", "1.1.1 installs view 2 of g", "1.1.1 delivers m in view 2 of g")
    assert not failures_of(steps + "".join(f"expect {fact}\n" for fact in (*facts, "2.1.1 is in view 1 of g")))


def test_a_repeated_setting_does_not_stand_for_a_message() -> None:
    """`in one order` needs both items, however often one of them comes."""
    fact = "1.1.1 and 2.1.1 deliver m and a=b in one order\n"
    twice = "1.1.1 sets a=b in g\nrun\n" * 2
    assert not failures_of(f"{twice}expect not {fact}1.1.1 multicasts m to g\nrun\nexpect {fact}")


def test_comments_are_no_steps() -> None:
    """A scenario that does nothing must not be said to hold."""
    with pytest.raises(InputError, match="has no steps"):
        parse_scenario(HEAD + "# the system begins with 1.1\n\n", "a scenario")


def test_a_view_counts_even_if_the_same_move_installs_the_next() -> None:
    """`never` and `run until` see a view that lasts only for a part of a move."""
    two_views_at_once = """\
        the system begins with 1.1, 2.1, 3.1, 4.1 and 5.1
        hold Ready from 4.1
        5.1 crashes
        1.1 suspects 5.1
        run
        4.1 crashes losing Ready to 1.1
        1.1 suspects 4.1
    """
    fact = "1.1 is in view 2 of sites"
    assert run_steps(f"{two_views_at_once}run until {fact}\nexpect 1.1 is in view 3 of sites").holds
    (failure,) = run_steps(f"{two_views_at_once}expect never {fact}\nrun").failures
    assert "it does, at line" in failure


@pytest.mark.parametrize("crash", ["1.1 crashes losing Data to 2.1", "2.1 crashes"])
def test_a_held_packet_may_be_lost(crash: str) -> None:
    """A `hold` fails only if there is never such a packet."""
    assert not failures_of(f"hold Data from 1.1\n1.1.1 multicasts m1 to g\n{crash}\nrun")


def test_a_crashed_process_is_not_said_to_be_in_a_view() -> None:
    """The reason for an unmet expectation does not repeat the expectation."""
    (failure,) = failures_of("2.1.1 crashes\nexpect 2.1.1 is in view 2 of g")
    assert failure.endswith("2.1.1 has crashed or was stopped in view 2 with 1.1.1, 2.1.1")
