"""Each part of specification and code that no run uses has a reason in coverage.toml.

(That TLC evaluates all of the specification for the golden traces is tested where it judges them: test_scenarios.)
"""

import itertools

import attrs
import pytest

from vsync.dev.coverage import (
    Explained,
    Explanation,
    gaps_of_runs,
    gaps_of_traces,
    golden_traces,
    load_explained,
    run_again,
    run_large,
    run_nodes,
    run_seeds,
    take_recorded,
)
from vsync.dev.reached import Reached
from vsync.engines.exercised import Exercised, Expression
from vsync.engines.tlc_output import Evaluated
from vsync.locate import spec_file

EXPLAINED = load_explained()


@pytest.fixture(scope="module")
def runs() -> tuple[Exercised, Reached]:
    """The actions and statements that the scenarios and the chosen seeds use."""
    exercised, reached = Exercised(), Reached(EXPLAINED.machines)
    run_again(golden_traces(), exercised, reached)
    take_recorded(EXPLAINED, exercised, reached)
    others = run_large(EXPLAINED.large, reached), run_nodes(EXPLAINED.nodes, reached)
    for _ in itertools.chain(run_seeds(EXPLAINED.seeds, exercised, reached), *others):
        pass
    return exercised, reached


def without(explained: Explained, kind: str) -> tuple[Explained, Explanation]:
    """The explanations without the last one of a kind; and that one."""
    *_, last = (each for each in explained.explanations if each.kind == kind)
    rest = tuple(each for each in explained.explanations if each is not last)
    return attrs.evolve(explained, explanations=rest), last


def test_runs_reach_all_of_the_code_and_take_every_action(runs: tuple[Exercised, Reached]) -> None:
    """Runs reach each statement of the protocols and take each action, unless a reason is given.

    And what gaps there would be without one of the reasons is told, and what a reason too many would be.
    """
    assert [*gaps_of_runs(*runs, EXPLAINED).sentences()] == []
    for kind in ("untaken", "unreached"):
        less, left_out = without(EXPLAINED, kind)
        gaps = gaps_of_runs(*runs, less).unexplained
        assert gaps
        assert all(left_out.fits(gap) for gap in gaps)
    idle = Explanation(kind="unreached", reason="none", module="flush", where="FlushMachine.confirm")
    more = attrs.evolve(EXPLAINED, explanations=(*EXPLAINED.explanations, idle))
    assert gaps_of_runs(*runs, more).outdated == (idle,)


def test_runs_that_do_less_leave_gaps() -> None:
    """A single scenario leaves gaps, which are reported by action and by statement."""
    exercised, reached = Exercised(), Reached(EXPLAINED.machines)
    run_again(golden_traces()[:1], exercised, reached)
    gaps = [*gaps_of_runs(exercised, reached, EXPLAINED).sentences()]
    assert any(gap.startswith("SiteViews!TakeOver") or gap.startswith("SiteViews!") for gap in gaps)
    assert any(gap.startswith("groups.GroupsMachine.apply_sites: ") or gap.startswith("site_views.") for gap in gaps)


def evaluated(text: str, count: int) -> Evaluated:
    """TLC's coverage output for the first line of Flush with this text."""
    lines = spec_file("Flush.tla").read_text(encoding="utf-8").splitlines()
    number = next(number for number, line in enumerate(lines, start=1) if text in line)
    begin = lines[number - 1].index(text) + 1
    return Evaluated(module="Flush", place=(number, begin, number, begin + len(text) - 1), count=count)


def test_an_expression_that_is_never_evaluated_is_a_gap() -> None:
    """An expression that no run evaluates is reported once, by its place and text."""
    exercised, explained = Exercised(), attrs.evolve(EXPLAINED, modules=("Flush",), explanations=())
    exercised.evaluated([evaluated("FromExcluded(p, q, net[q][p][i])", 3)])
    exercised.evaluated([evaluated("HasFlushes(p, k)\n".strip(), 0), evaluated("<<p, k>> \\notin readies[p]", 0)])
    exercised.evaluated([evaluated("<<p, k>>", 0)])
    missing = gaps_of_traces(exercised, explained).unexplained
    assert Expression(module="Flush", definition="Confirm", text="<<p, k>> \\notin readies[p]") in missing
    assert all(str(each) != "Flush!Confirm: <<p, k>>" for each in missing)
    exercised.evaluated([evaluated("<<p, k>> \\notin readies[p]", 1)])
    missing = gaps_of_traces(exercised, explained).unexplained
    assert Expression(module="Flush", definition="Confirm", text="<<p, k>> \\notin readies[p]") not in missing


def test_what_is_evaluated_in_parts_is_no_gap() -> None:
    """TLC names an expression as a whole until it is evaluated, and then by its parts: these count for the whole."""
    exercised = Exercised()
    exercised.evaluated([evaluated("<<p, k>> \\notin readies[p]", 0)])
    assert exercised.amounts("Flush") == (0, 1)
    exercised.evaluated([evaluated("<<p, k>> \\notin", 1)])
    assert exercised.missing(["Flush"]) == []
    assert exercised.amounts("Flush") == (2, 2)


def test_what_one_run_evaluates_as_a_whole_is_no_gap_for_another() -> None:
    """TLC names no part that was evaluated as often as the whole; another run may name it, as never evaluated."""
    exercised = Exercised()
    exercised.evaluated([evaluated("<<p, k>> \\notin", 0)])
    assert exercised.amounts("Flush") == (0, 1)
    exercised.evaluated([evaluated("<<p, k>> \\notin readies[p]", 2)])
    assert exercised.amounts("Flush") == (2, 2)


def test_each_explanation_has_a_reason_and_names_what_there_is() -> None:
    """Each explanation has a reason, and names something that exists."""
    assert all(each.reason for each in EXPLAINED.explanations)
    known = {*EXPLAINED.modules, *EXPLAINED.machines, "*"}
    assert {each.module for each in EXPLAINED.explanations} <= known
