"""`vsync models` agrees with Python on random expressions, and on random temporal formulas.

Both properties fail on the bundled TLC without its repairs.
"""

import pytest

from support import effort
from support.plain_tlc import another_jar
from support.random_expressions import expression
from support.random_temporal_formulas import Graph
from vsync.modelcheck.tla.values import read_value
from vsync.modelcheck.tlc.repairs import class_path, temporal
from vsync.modelcheck.tlc.tlc import TlcVerdict

pytestmark = pytest.mark.java

EXPRESSIONS_IN_A_MODEL = 400
TRUE_FORMULAS, FALSE_FORMULAS = 22, 3
"""For each graph. The true ones share a run of TLC, but each false one needs its own."""
FALSE_FORMULAS_DRAWN = 100
UNDECIDED_SHARE_MAX = 0.02

# Each expression has an initial state, and one step. `last` is still open when it is evaluated, as in most actions.
EXPRESSIONS = r"""EXTENDS Integers, Sequences, FiniteSets, TLC
VARIABLES case, x, result, last
Init == case \in {{{cases}}} /\ x = 1 /\ result = 0 /\ last = 0
{actions}
Next == x = 1 /\ x' = 2 /\ ({choice}) /\ UNCHANGED <<case, last>>
Printed == x = 2 => PrintT(<<"result", case, result>>)"""


def checked(vsync, folder, modules, config):
    """Check a model for each module in one command, and return what that says of each. None stands for a refusal."""
    configs = [folder / f"Model{number}.cfg" for number in range(len(modules))]
    for path, module in zip(configs, modules, strict=True):
        path.write_text(f"{config} CHECK_DEADLOCK FALSE")
        path.with_suffix(".tla").write_text(f"---- MODULE {path.stem} ----\n{module}\n====\n")
    vsync("models", *configs, "--cores", "1", "--json")
    return [model if model["verdict"] else None for model in vsync.json.get("models", [{"verdict": None}])]


def halves(cases):
    return [cases[: len(cases) // 2], cases[len(cases) // 2 :]]


def values_by_tlc(vsync, folder, seeds):
    """Return the value of each expression that TLC can evaluate. A truth value is the condition of a step."""
    actions = []
    for seed in seeds:
        text, value = expression(seed)
        step = f"{text} /\\ result' = TRUE" if isinstance(value, bool) else f"result' = {text}"
        actions.append(f"Case{seed} == case = {seed} /\\ {step}")
    choice = " \\/ ".join(f"Case{seed}" for seed in seeds)
    module = EXPRESSIONS.format(cases=", ".join(map(str, seeds)), actions="\n".join(actions), choice=choice)
    (result,) = checked(vsync, folder, [module], "INIT Init NEXT Next INVARIANT Printed")
    if result:
        assert result["verdict"] == TlcVerdict.HOLDS
        printed = dict(read_value(each)[1:] for each in result["printed"] if '"result"' in each[:16])
        return {seed: printed.get(seed, False) for seed in seeds}
    if len(seeds) == 1:
        return {}
    first, second = halves(seeds)
    return values_by_tlc(vsync, folder, first) | values_by_tlc(vsync, folder, second)


def compare_expressions(vsync, folder, seeds):
    """Return the expressions to which TLC gives a wrong value, and those to which it gives none."""
    wrong, undecided = [], []
    for start in range(0, len(seeds), EXPRESSIONS_IN_A_MODEL):
        cases = {seed: expression(seed) for seed in seeds[start : start + EXPRESSIONS_IN_A_MODEL]}
        values = values_by_tlc(vsync, folder, list(cases))
        for seed, (text, value) in cases.items():
            if seed not in values:
                undecided.append(text)
            elif values[seed] != value:
                wrong.append(f"{text} is {value}, not {values[seed]}")
    return wrong, undecided


def verdicts_by_tlc(vsync, folder, graph, groups):
    """Return whether each formula holds, or None without a verdict. Unless a group holds, its halves run again."""
    modules = []
    for formulas in groups:
        claim = " /\\ ".join(f"({formula.text})" for formula in formulas)
        modules.append(f"EXTENDS Naturals\nVARIABLE x\n{graph.definitions()}\nAll == {claim}")
    verdicts = {}
    for formulas, result in zip(
        groups, checked(vsync, folder, modules, "SPECIFICATION Spec PROPERTY All"), strict=True
    ):
        if result and result["verdict"] == TlcVerdict.HOLDS:
            verdicts |= dict.fromkeys(formulas, True)
        elif len(formulas) > 1:
            verdicts |= verdicts_by_tlc(vsync, folder, graph, halves(formulas))
        else:
            verdicts[formulas[0]] = False if result and TlcVerdict(result["verdict"]).violated else None
    return verdicts


def formulas_about(graph):
    """Return true formulas, and false ones: the first that is drawn, and those that only the longest runs violate.

    Most false formulas have so many violations that TLC could lose some and still be right. Unfair runs count here,
    since fairness makes every run long.
    """
    true, false = [], []
    while len(true) < TRUE_FORMULAS or len(false) < FALSE_FORMULAS_DRAWN:
        formula = graph.property()
        (true if graph.holds(formula) else false).append(formula)
    others = sorted(false[1:], key=lambda formula: graph.shortest_violation(formula, graph.loops), reverse=True)
    return true[:TRUE_FORMULAS], [false[0], *others[: FALSE_FORMULAS - 1]]


def compare_formulas(vsync, folder, seeds):
    """Return the formulas on which TLC gives a wrong verdict, and those on which it gives none."""
    wrong, undecided = [], []
    for graph in map(Graph, seeds):
        true, false = formulas_about(graph)
        verdicts = verdicts_by_tlc(vsync, folder, graph, [true, *([formula] for formula in false)])
        for formula in (*true, *false):
            if verdicts[formula] is not (formula in true):
                (undecided if verdicts[formula] is None else wrong).append(f"{graph.definitions()}\n{formula.text}")
    return wrong, undecided


def test_a_random_expression_has_its_value_in_python(vsync, tmp_path):
    """Few may have no value."""
    seeds = effort.seeds(1200, 100_000)
    wrong, undecided = compare_expressions(vsync, tmp_path, seeds)
    assert sorted(wrong, key=len) == []
    assert len(undecided) <= UNDECIDED_SHARE_MAX * len(seeds), min(undecided, key=len)


def test_a_random_temporal_formula_holds_exactly_if_all_fair_runs_satisfy_it(vsync, tmp_path):
    """Few may have no verdict."""
    seeds = effort.seeds(2, 200)
    wrong, undecided = compare_formulas(vsync, tmp_path, seeds)
    assert sorted(wrong, key=len) == []
    assert len(undecided) <= UNDECIDED_SHARE_MAX * len(seeds) * (TRUE_FORMULAS + FALSE_FORMULAS), undecided


@pytest.mark.long
@pytest.mark.parametrize(("compare", "count"), [(compare_expressions, 1200), (compare_formulas, 2)])
def test_the_seeds_of_the_gate_find_the_faults_of_tlc_without_its_repairs(vsync, tmp_path, monkeypatch, compare, count):
    """So the properties would notice if the repairs were not loaded."""
    monkeypatch.setenv("VSYNC_TLA2TOOLS", another_jar(tmp_path))
    wrong, _ = compare(vsync, tmp_path, range(count))
    assert wrong


@pytest.mark.long
def test_the_seeds_of_the_gate_find_runs_that_tlc_loses(vsync, tmp_path, monkeypatch):
    """That takes a graph with a long way to a state, and a formula that few runs violate."""
    monkeypatch.delenv("VSYNC_TLA2TOOLS", raising=False)
    monkeypatch.setattr(class_path, "REPAIRS", [each for each in class_path.REPAIRS if each != temporal.EXPLORED_STATE])
    wrong, _ = compare_formulas(vsync, tmp_path, range(2))
    assert wrong
