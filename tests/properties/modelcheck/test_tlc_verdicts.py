"""TLC, as vsync runs it, agrees with Python on random expressions, and on random temporal formulas.

Both properties fail on the bundled TLC without its repairs.
"""

import itertools

import pytest

from support import effort
from support.plain_tlc import another_jar
from support.random_expressions import expression
from support.random_temporal_formulas import Graph
from vsync.modelcheck.tla.values import read_state, read_value
from vsync.modelcheck.tlc.tlc import TlcVerdict, run_tlc

pytestmark = pytest.mark.java

EXPRESSIONS_IN_A_MODEL = 400
TRUE_FORMULAS, FALSE_FORMULAS = 22, 3
"""For each graph. The true ones share a run of TLC, but each false one needs its own."""
UNDECIDED_SHARE_MAX = 0.02

# Each expression has an initial state, and one step. `last` is still open when it is evaluated, as in most actions.
EXPRESSIONS = r"""---- MODULE Model ----
EXTENDS Integers, Sequences, FiniteSets, TLC
VARIABLES case, x, result, last
Init == case \in {{{cases}}} /\ x = 1 /\ result = 0 /\ last = 0
{actions}
Next == x = 1 /\ x' = 2 /\ ({choice}) /\ UNCHANGED <<case, last>>
Printed == x = 2 => PrintT(<<"result", case, result>>)
====
"""


def checked(folder, module, config):
    (folder / "Model.tla").write_text(module)
    (folder / "Model.cfg").write_text(config)
    return run_tlc(folder / "Model.tla", folder / "Model.cfg", brief=True)


def values_by_tlc(folder, cases):
    """Return the value of each expression that TLC can evaluate. A truth value is the condition of a step."""
    values, open_cases = {}, dict(cases)
    while open_cases:
        actions = [
            f"Case{seed} == case = {seed} /\\ "
            + (f"{text} /\\ result' = TRUE" if isinstance(value, bool) else f"result' = {text}")
            for seed, (text, value) in open_cases.items()
        ]
        choice = " \\/ ".join(f"Case{seed}" for seed in open_cases)
        module = EXPRESSIONS.format(cases=", ".join(map(str, open_cases)), actions="\n".join(actions), choice=choice)
        result = checked(folder, module, "INIT Init NEXT Next INVARIANT Printed")
        printed = dict(read_value(each)[1:] for each in result.printed if '"result"' in each[:16])
        assert result.verdict is TlcVerdict.HOLDS or result.counterexample, result.message
        # TLC takes the cases in their order, and stops at the first that it cannot evaluate.
        failed = read_state(result.counterexample[0].text)["case"] if result.counterexample else max(open_cases) + 1
        values |= {seed: printed.get(seed, False) for seed in open_cases if seed < failed}
        open_cases = {seed: case for seed, case in open_cases.items() if seed > failed}
    return values


def compare_expressions(folder, seeds):
    """Return the expressions to which TLC gives a wrong value, and those to which it gives none."""
    wrong, undecided = [], []
    for start in range(0, len(seeds), EXPRESSIONS_IN_A_MODEL):
        cases = {seed: expression(seed) for seed in seeds[start : start + EXPRESSIONS_IN_A_MODEL]}
        values = values_by_tlc(folder, cases)
        for seed, (text, value) in cases.items():
            if seed not in values:
                undecided.append(text)
            elif values[seed] != value:
                wrong.append(f"{text} is {value}, not {values[seed]}")
    return wrong, undecided


def verdicts_by_tlc(folder, graph, formulas):
    """Return for each formula whether it holds, or None without a verdict. Unless all hold, each half runs again."""
    properties = {f"Property{number}": formula for number, formula in enumerate(formulas)}
    lines = ["EXTENDS Naturals", "VARIABLE x", graph.definitions()]
    lines += [f"{name} == {formula.text}" for name, formula in properties.items()]
    module = "\n".join(["---- MODULE Model ----", *lines, "All == " + " /\\ ".join(properties), "===="])
    verdict = checked(folder, module, "SPECIFICATION Spec PROPERTY All").verdict
    if verdict is TlcVerdict.HOLDS:
        return [True] * len(formulas)
    if len(formulas) == 1:
        return [False if verdict.violated else None]
    half = len(formulas) // 2
    return verdicts_by_tlc(folder, graph, formulas[:half]) + verdicts_by_tlc(folder, graph, formulas[half:])


def compare_formulas(folder, seeds):
    """Return the formulas on which TLC gives a wrong verdict, and those on which it gives none."""
    wrong, undecided = [], []
    for graph in map(Graph, seeds):
        drawn = iter(graph.property, None)
        true = list(itertools.islice(filter(graph.holds, drawn), TRUE_FORMULAS))
        false = list(itertools.islice(itertools.filterfalse(graph.holds, drawn), FALSE_FORMULAS))
        for formulas, holds in [(true, True), *(([formula], False) for formula in false)]:
            for formula, verdict in zip(formulas, verdicts_by_tlc(folder, graph, formulas), strict=True):
                if verdict is not holds:
                    (undecided if verdict is None else wrong).append(f"{graph.definitions()}\n{formula.text}")
    return wrong, undecided


def test_a_random_expression_has_its_value_in_python(tmp_path):
    """Few may have no value."""
    seeds = effort.seeds(1200, 100_000)
    wrong, undecided = compare_expressions(tmp_path, seeds)
    assert sorted(wrong, key=len) == []
    assert len(undecided) <= UNDECIDED_SHARE_MAX * len(seeds), min(undecided, key=len)


def test_a_random_temporal_formula_holds_exactly_if_all_fair_runs_satisfy_it(tmp_path):
    """Few may have no verdict."""
    seeds = effort.seeds(2, 200)
    wrong, undecided = compare_formulas(tmp_path, seeds)
    assert sorted(wrong, key=len) == []
    assert len(undecided) <= UNDECIDED_SHARE_MAX * len(seeds) * (TRUE_FORMULAS + FALSE_FORMULAS), undecided


@pytest.mark.long
@pytest.mark.parametrize(("compare", "count"), [(compare_expressions, 1200), (compare_formulas, 2)])
def test_the_seeds_of_the_gate_find_the_faults_of_tlc_without_its_repairs(tmp_path, monkeypatch, compare, count):
    """So the properties would notice if the repairs were not loaded."""
    monkeypatch.setenv("VSYNC_TLA2TOOLS", another_jar(tmp_path))
    wrong, _ = compare(tmp_path, range(count))
    assert wrong
