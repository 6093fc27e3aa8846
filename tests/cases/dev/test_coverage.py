"""Each part of specification and code that no run uses has a reason in coverage.toml.

The tests of the scenarios check that TLC evaluates all of the specification, as they run TLC anyway.
"""

from collections import Counter

import attrs
import pytest

from models.runs.explanations import Explanation, load_explained
from vsync.files.locate import spec_file
from vsync.modelcheck.tlc.tlc_output import Evaluated
from vsync_dev.coverage import RunCoverage, gaps_of_traces
from vsync_dev.exercised import Exercised, Expression
from vsync_dev.statements import Statement

EXPLAINED = load_explained()


@pytest.mark.long
def test_runs_reach_all_of_the_code_and_take_every_action() -> None:
    """Runs reach each statement of protocols and site and take each action, unless a reason is given.

    The check is shown to fail, too: without the seeded runs, without the reasons, and with reasons too many.
    """
    covered = RunCoverage(EXPLAINED)
    assert {"protocols.flush", "site.site"} <= set(covered.code.modules)
    assert "SiteViews!TakeOver" in covered.gaps().unexplained
    covered.run_scripted()
    assert covered.gaps().unexplained
    covered.search()
    gaps = [*covered.gaps().sentences()]
    assert not gaps, "\n".join(gaps)  # pytest would show only the first

    reached = Explanation(kind="unreached", reason="none", where="FlushMachine.confirm")
    gone = Explanation(kind="unreached", reason="none", where="no_such_function")
    covered.explained = attrs.evolve(EXPLAINED, explanations=(reached, gone))
    assert covered.gaps().outdated == (reached, gone)
    assert {type(part) for part in covered.gaps().unexplained} == {str, Statement}


@pytest.mark.long
def test_scripted_runs_enter_every_module() -> None:
    """A new module that the runs do not use needs a reason, and the gate says so."""
    covered = RunCoverage(EXPLAINED)
    statements = Counter(each.module for each in covered.code.statements())
    covered.run_scripted()
    missed = Counter(each.module for each in covered.gaps().unexplained if isinstance(each, Statement))
    assert [module for module in missed if missed[module] == statements[module]] == []


@pytest.mark.parametrize(
    ("fields", "matches"),
    [
        ({"where": "Buffer.drop"}, True),
        ({"where": "drop", "text": "return ["}, True),
        ({"text": "return"}, True),
        ({"where": "Other.drop"}, False),
        ({"where": "rop"}, False),
        ({"where": "drop", "text": "raise"}, False),
        ({"module": "protocols.*"}, False),
    ],
)
def test_an_explanation_names_a_function_and_a_statement(fields: dict[str, str], matches: bool) -> None:
    """It needs neither the module nor the class, so it survives when the code moves."""
    statement = Statement(module="site.anywhere", where="Buffer.drop", text="return []")
    assert Explanation(kind="unreached", reason="none", **fields).matches(statement) is matches


def evaluated(text: str, count: int, module: str = "Flush") -> Evaluated:
    """TLC's coverage output for the first line of a module with this text."""
    lines = spec_file(f"{module}.tla").read_text(encoding="utf-8").splitlines()
    number = next(number for number, line in enumerate(lines, start=1) if text in line)
    begin = lines[number - 1].index(text) + 1
    return Evaluated(module=module, place=(number, begin, number, begin + len(text) - 1), count=count)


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


def test_a_gap_in_a_part_of_a_module_is_a_gap_of_the_module() -> None:
    """SiteViews is split over several files; TLC reports each by its own name."""
    exercised = Exercised()
    exercised.evaluated([evaluated("~ Awaits(s)", 0, "SiteViewsAgreement")])
    assert exercised.missing(["SiteViews"]) == [
        Expression(module="SiteViews", definition="Propose", text="~ Awaits(s)")
    ]
    assert exercised.amounts("SiteViews") == (0, 1)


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


def test_each_explanation_has_a_reason() -> None:
    """Those of the specification also name a module that is measured."""
    assert all(each.reason for each in EXPLAINED.explanations)
    assert {each.module for each in EXPLAINED.explanations if each.kind == "unevaluated"} <= {*EXPLAINED.modules, "*"}
