"""Mutants made by rule: which are made, what counts as a kill, and that the stored results are still true."""

import json
import os
import shutil
import subprocess
import sys

import pytest

from support.command_line import CommandLine, as_process
from support.effort import sample
from support.paths import DATA
from support.releases import for_a_release
from vsync.errors import InputError
from vsync.files.locate import spec_directory
from vsync.modelcheck.tlc.tlc import TlcVerdict, run_tlc
from vsync_dev.checkout import checkout_tests
from vsync_dev.mutants.by_rule.code_rules import Probes, code_mutants, probed
from vsync_dev.mutants.by_rule.code_targets import TARGETS
from vsync_dev.mutants.by_rule.measuring import sample_of_kills
from vsync_dev.mutants.by_rule.properties import Kind, Properties
from vsync_dev.mutants.by_rule.results import Finding, Outcome, Result, Store
from vsync_dev.mutants.by_rule.run import run_spec
from vsync_dev.mutants.by_rule.spec_rules import spec_mutants
from vsync_dev.mutants.by_rule.survey import KILLERS, NOT_RUN, OPEN, REASONED, Survey
from vsync_dev.renewal import RENEW_FOR_RELEASE

needs_fork = pytest.mark.skipif(not hasattr(os, "fork"), reason="mutants of the code run in forks")

TANK = r"""---- MODULE Tank ----
EXTENDS Naturals
VARIABLES level, fills, open
vars == <<level, fills, open>>
Gauge == [n \in 0..3 |-> n]
Init == level = 0 /\ fills = 0 /\ open = FALSE
Open == /\ ~ open  \* (* a comment *)
        /\ open' = TRUE
        /\ UNCHANGED <<level, fills>>
Count == fills' = IF fills < 9 THEN fills + 1 ELSE 0
Fill == /\ open /\ level < 2
        /\ level >= 0
        /\ level' = level + 1
        /\ Count
        /\ UNCHANGED open
Read == /\ level > 0
        /\ Gauge[level - 1] >= 0
        /\ UNCHANGED vars
Spec == Init /\ [][Open \/ Fill \/ Read]_vars /\ WF_vars(Open) /\ WF_vars(Fill)
LevelInv == level >= 0 /\ level <= 2
OnlyWhenOpenProp == [][level' # level => open]_vars
OwnStepsProp == [][Open \/ Fill \/ Read]_vars
FullProp == <>(level = 2)
StaysFullProp == <>[](level = 2)
====
"""
MODELS = {
    "MCTank": ("safety", "INVARIANT LevelInv PROPERTIES OwnStepsProp OnlyWhenOpenProp"),
    "MCTankLive": ("liveness", "PROPERTY StaysFullProp"),
    "MCTankOnce": ("liveness", "PROPERTY FullProp"),
}
FINDINGS = {
    r"Open: always ~ open": ("no effect", ""),
    r"Open: drop open' = TRUE": ("killed", "StaysFullProp"),
    r"Count: drop fills' = IF fills < 9 THEN fills + 1 ELSE 0": ("survived", ""),
    r"Count: always fills < 9": ("no effect", ""),
    r"Count: never fills < 9": ("survived", ""),
    r"Fill: always open": ("killed", "OnlyWhenOpenProp"),
    r"Fill: always level < 2": ("killed", "LevelInv"),
    r"Fill: always level >= 0": ("no effect", ""),
    r"Fill: drop level' = level + 1": ("killed", "StaysFullProp"),
    r"Fill: drop Count": ("survived", ""),
    r"Read: always level > 0": ("error", ""),
    r"Read: always Gauge[level - 1] >= 0": ("no effect", ""),
}


@pytest.fixture
def tank(tmp_path):
    """A specification with one protocol and three models. TLC needs a tableau only for the last one."""
    folder = tmp_path / "spec" / "models" / "Tank"
    folder.mkdir(parents=True)
    (tmp_path / "spec" / "Tank.tla").write_text(TANK)
    (folder / "MCTank.tla").write_text("---- MODULE MCTank ----\nEXTENDS Tank\n====\n")
    tables = []
    for name, (kind, checked) in MODELS.items():
        (folder / f"{name}.cfg").write_text(f"SPECIFICATION Spec {checked}\n")
        keys = {
            "module": "MCTank",
            "checks": "Tank",
            "kind": kind,
            "tier": "quick",
            "verdict": "holds",
            "note": "small",
        }
        tables += [f"[{name}]", "deadlock = false", *(f'{key} = "{value}"' for key, value in keys.items())]
    (folder / "models.toml").write_text("\n".join(tables))
    return tmp_path / "spec"


def by_rule(*words):
    """Run the command as a process, since it starts a JVM and pytest. Returns the exit code and the JSON."""
    done = subprocess.run(as_process("dev", "mutants", "--by-rule", "--json", *words), capture_output=True, text=True)
    assert done.returncode in (0, 1), done.stdout + done.stderr
    return done.returncode, json.loads(done.stdout)


def findings(mutants):
    return {each["mutant"]: (each["outcome"], each["by"]) for each in mutants}


def put(store, mutant, outcome, check="", by="", after=""):
    store.put(mutant, Result(finding=Finding(outcome=outcome, check=check, by=by), digest=mutant.digest, after=after))
    store.save()


# -- The specification ------------------------------------------------------------------------------------


def test_each_conjunct_and_update_of_an_action_has_a_mutant(tank):
    """Initial states, properties and fairness have none."""
    assert sorted(mutant.key for mutant in spec_mutants(tank)) == sorted(FINDINGS)


def test_a_key_survives_a_move_to_another_module(tank):
    """So does the digest, also if comments and layout change."""
    before = {(each.protocol, each.key, each.digest) for each in spec_mutants(tank)}
    head, rest = TANK.split("Fill == ")
    (tank / "Valve.tla").write_text(head.replace("Tank", "Valve").replace("a comment", "another") + "====\n")
    (tank / "Tank.tla").write_text(f"---- MODULE Tank ----\nEXTENDS Valve\n\nFill == {rest}")
    assert {(each.protocol, each.key, each.digest) for each in spec_mutants(tank)} == before


def test_only_guards_and_updates_are_mutated_where_modules_are_composed(tank):
    """An action of an instance, or in a parameter, is no guard. A prime in a guard or an argument is no update."""
    (tank / "models" / "Plant").mkdir()
    (tank / "Plant.tla").write_text(
        r"""---- MODULE Plant ----
VARIABLES level, fills, open, full
First == INSTANCE Tank
Note(n) == full' = IF level' = 2 THEN n ELSE 0
With(action) == action /\ Note(fills')
Step1 == First!LevelInv /\ With(First!Fill /\ open)
Keeps(n) == n > 0 /\ full' > 0
Step2 == With(First!Open) /\ level' < 3
Set(variable, n) == variable' = n
Step3 == Set(level, 1) /\ Set(fills, 2)
====
"""
    )
    assert {(each.key, each.replacement) for each in spec_mutants(tank) if each.protocol == "Plant"} == {
        ("Note: drop full' = IF level' = 2 THEN n ELSE 0", "full"),
        ("Note: always level' = 2", "TRUE"),
        ("Note: never level' = 2", "FALSE"),
        ("With: drop Note(fills')", "UNCHANGED <<full>>"),
        ("Step1: always First!LevelInv", "TRUE"),
        ("Step1: always open", "TRUE"),
        ("Step2: always level' < 3", "TRUE"),
        ("Set: drop variable' = n", "variable"),
        ("Step3: drop Set(level, 1)", "UNCHANGED <<level>>"),
        ("Step3: drop Set(fills, 2)", "UNCHANGED <<fills>>"),
    }


def test_a_module_without_models_of_its_own_is_mutated(tank):
    """So are the operators that a model puts in place of others, although no action names them."""
    (tank / "TankLid.tla").write_text(
        "---- MODULE TankLid ----\nEXTENDS Tank\nShut == open /\\ UNCHANGED vars\n"
        "Low == {n \\in 0..3 : n < 2}\nUnused == {n \\in 0..3 : n > 2}\n====\n"
    )
    (tank / "models" / "Tank" / "MCTankLid.cfg").write_text("CONSTANT Gauge <- Low SPECIFICATION Spec")
    listed = tank / "models" / "Tank" / "models.toml"
    table = listed.read_text().split("[")[1].partition("]")[2]
    listed.write_text(f"{listed.read_text()}\n[MCTankLid]{table}")
    assert [each.key for each in spec_mutants(tank) if each.protocol == "TankLid"] == [
        "Shut: always open",
        "Low: always n < 2",
    ]


def test_a_mutant_weakens_a_guard_if_it_lets_an_action_happen_in_more_states(tank):
    """A negation or a premise turns that around. The value of an update and the condition of an IF are no guards."""
    (tank / "Pipe.tla").write_text(
        r"""---- MODULE Pipe ----
VARIABLE x
Shut == x = 1 \/ (x = 2 /\ x = 3)
Idle == {n \in x : n = 4}
Flow == /\ ~ Shut
        /\ x \subseteq {5} => \A n \in x : n = 6
        /\ \E n \in Idle : x' = IF x = 7 THEN {m \in x : m = 8} ELSE x
====
"""
    )
    assert {each.key for each in spec_mutants(tank) if each.protocol == "Pipe" and each.weakens} == {
        "Shut: never x = 1",
        r"Shut: never (x = 2 /\ x = 3)",
        "Idle: always n = 4",
        "Flow: always ~ Shut",
        r"Flow: always x \subseteq {5} => \A n \in x : n = 6",
        r"Flow: one \A n \in x : n = 6",
    }


@pytest.mark.java
@pytest.mark.parametrize("merging", sample(["SYMMETRY Symmetry", "VIEW Levels"], "VIEW Levels"))
def test_a_permutation_of_a_successor_violates_no_action_property(merging, tank, tmp_path):
    """With a symmetry or a view, two runs reach the same state under other names. No mutant here can lower a level."""
    (tank / "Tank.tla").write_text(
        r"""---- MODULE Tank ----
EXTENDS Naturals, TLC
CONSTANT Tanks
VARIABLE level
Fill(t) == /\ level[t] \in 0..8 /\ \A u \in Tanks : level[t] <= level[u]
           /\ level' = [level EXCEPT ![t] = @ + 1]
Spec == level = [t \in Tanks |-> 0] /\ [][\E t \in Tanks : Fill(t)]_level
Symmetry == Permutations(Tanks)
Levels == {[t \in Tanks |-> level[p[t]]] : p \in Symmetry}
RisesProp == [][\A t \in Tanks : level'[t] >= level[t]]_level
====
"""
    )
    folder = tank / "models" / "Tank"
    (folder / "models.toml").write_text((folder / "models.toml").read_text().partition("[MCTankLive]")[0])
    for name in MODELS.keys() - {"MCTank"}:
        (folder / f"{name}.cfg").unlink()
    (folder / "MCTank.cfg").write_text(f"CONSTANT Tanks = {{a, b, c}} SPECIFICATION Spec {merging} PROPERTY RisesProp")
    report = by_rule("--spec", "--spec-directory", tank, "--results", tmp_path, "--effort", "3")[1]
    assert "survived" in (outcomes := {each["outcome"] for each in report["spec"]})
    assert "killed" not in outcomes


@pytest.mark.long
@pytest.mark.java
def test_the_search_continues_past_a_rule_to_a_guarantee(tank, tmp_path):
    """Each of these breaks the rule first. A mutant inside the text of a guarantee does not violate it."""
    (tank / "Tank.tla").write_text(
        r"""---- MODULE Tank ----
EXTENDS Naturals
VARIABLE level
Low(n) == n < 1 /\ n < 5
Fill == /\ \A n \in {2, 9} : /\ level < n
                             /\ level < 20
        /\ level' = level + 1
Pour == {level, 0} \subseteq 0..1 /\ level' = level + 1
Drip == Low(level) /\ level' = level + 1
Spec == level = 0 /\ [][Fill \/ Pour \/ Drip]_level
RuleInv == level <= 2
LevelInv == level < 8 /\ (Low(level) => level = 0)
====
"""
    )
    (tank / "checks").mkdir()
    (tank / "checks" / "properties.toml").write_text('guarantee = ["LevelInv"]')
    for name in MODELS:
        (tank / "models" / "Tank" / f"{name}.cfg").write_text("SPECIFICATION Spec INVARIANTS RuleInv LevelInv")
    report = by_rule("--spec", "--spec-directory", tank, "--results", tmp_path, "--effort", "3")[1]
    kinds = {each["mutant"]: each["kind"] for each in report["spec"]}
    ones = [mutant for mutant in spec_mutants(tank) if mutant.rule == "one"]
    assert [kinds[each.key] for each in ones] == ["guarantee", "guarantee"]
    assert kinds["Low: always n < 1"] == "rule"
    (tmp_path / "Tank.tla").write_bytes(ones[0].source())
    config = tank / "models" / "Tank" / "MCTank.cfg"
    assert run_tlc(tmp_path / "Tank.tla", config, brief=True).verdict is TlcVerdict.INVARIANT


def test_a_guard_of_the_node_that_only_a_rule_kills_needs_a_reason(tank, tmp_path):
    """An update needs none, and a kill by a guarantee refutes the reason. The kinds are where 0.4.0 had them."""
    for folder in ("node", "mutants"):
        (tank / folder).mkdir()
    (tank / "Tank.tla").rename(tank / "node" / "Tank.tla")
    store, mutants = Store(tmp_path), {mutant.key: mutant for mutant in spec_mutants(tank)}
    three = [mutants[f"Fill: {key}"] for key in ("always open", "always level < 2", "drop Count")]
    for mutant in three:
        put(store, mutant, Outcome.KILLED, "MCTank", "LevelInv")
    store.write("explained", "spec", "Tank", {three[1].key: "Because."})
    survey = Survey(tank, store)
    assert ([*map(survey.is_unexplained, three)], survey.outdated_explanations("spec")) == ([True, False, False], [])
    (tank / "mutants" / "properties.toml").write_text('guarantee = ["Tank!LevelInv"]\nrule = ["LevelInv"]')
    assert Survey(tank, store).outdated_explanations("spec") == [("Tank", three[1].key)]


@pytest.mark.parametrize("text", ["[", 'lemma = ["A"]', 'rule = ["A"]\nguarantee = ["A"]'])
def test_a_damaged_classification_is_refused(text, tmp_path):
    (tmp_path / "checks").mkdir()
    (tmp_path / "checks" / "properties.toml").write_text(text)
    with pytest.raises(InputError, match=r"properties\.toml"):
        Properties(tmp_path)


def test_a_module_that_does_not_parse_is_refused(tank):
    (tank / "Tank.tla").write_text(TANK.replace("level + 1", "(level +"))
    with pytest.raises(InputError, match=r"Tank\.tla is not valid TLA\+"):
        spec_mutants(tank)


@pytest.mark.java
def test_only_a_violated_property_kills_and_tlc_agrees(tank, tmp_path):
    """A changed state count, an evaluation error and a step that the original lacks are no kills.

    TLC, run on the mutated text, says the same.
    """
    code, report = by_rule("--spec", "--spec-directory", tank, "--results", tmp_path)
    assert (code, findings(report["spec"])) == (1, FINDINGS)
    mutants = {mutant.key: mutant for mutant in spec_mutants(tank)}
    for key, model, verdict in (
        ("Fill: always level < 2", "MCTank", TlcVerdict.INVARIANT),
        ("Open: drop open' = TRUE", "MCTankLive", TlcVerdict.TEMPORAL),
        ("Fill: drop Count", "MCTankLive", TlcVerdict.HOLDS),
    ):
        (tmp_path / "Tank.tla").write_bytes(mutants[key].source())
        config = tank / "models" / "Tank" / f"{model}.cfg"
        assert run_tlc(tmp_path / "Tank.tla", config, brief=True).verdict is verdict


@pytest.mark.long
@pytest.mark.java
def test_a_run_resumes_and_repeats_what_is_stale(tank, tmp_path):
    """The planted results are false, so they show which mutants and models a run skips."""
    store, mutants = Store(tmp_path), {mutant.key: mutant for mutant in spec_mutants(tank)}
    put(store, mutants["Fill: always open"], Outcome.SURVIVED)
    put(store, mutants["Fill: always level < 2"], Outcome.SURVIVED, after="MCTank")
    put(store, mutants["Fill: always level >= 0"], Outcome.KILLED, "MCTank", "LevelInv")
    put(store, mutants["Fill: drop Count"], Outcome.KILLED, "MCGone", "LevelInv")
    put(store, mutants["Open: always ~ open"], Outcome.KILLED, "MCTank", "LevelInv")
    (tank / "Tank.tla").write_text(TANK.replace("<<level, fills>>", "<<fills, level>>"))
    options = ("--spec", "--spec-directory", tank, "--results", tmp_path)
    found = findings(by_rule(*options)[1]["spec"])
    assert {key for key in FINDINGS if found[key] != FINDINGS[key]} == {
        "Fill: always open", "Fill: always level < 2", "Fill: always level >= 0",
    }  # fmt: skip
    code, report = by_rule(*options, "--sample", "9")
    assert (code, [each["mutant"] for each in report["outdated"]]) == (1, ["Fill: always level >= 0"])


def test_a_model_that_reads_the_length_of_its_run_takes_no_part(tank, tmp_path):
    """TLC would fail on it even without a mutant, which would end the search."""
    assert [*Survey(tank, Store(tmp_path)).models] == [*MODELS]
    late = 'EXTENDS Tank, TLC\nIsLate == TLCGet("level") > 3'
    (tank / "models" / "Tank" / "MCTank.tla").write_text(f"---- MODULE MCTank ----\n{late}\n====\n")
    assert Survey(tank, Store(tmp_path)).models == {}


def test_a_kill_is_stale_when_its_model_no_longer_checks_the_property(tank, tmp_path):
    store, (first, second, *_) = Store(tmp_path), spec_mutants(tank)
    put(store, first, Outcome.KILLED, "MCTank", "LevelInv")
    put(store, second, Outcome.KILLED, "MCTank", "OnlyWhenOpenProp")
    (tank / "models" / "Tank" / "MCTank.cfg").write_text("SPECIFICATION Spec INVARIANT LevelInv")
    assert [*map(Survey(tank, store).status, (first, second))] == ["invariant", NOT_RUN]


@pytest.mark.parametrize(
    ("sentence", "effort", "tried"),
    [("Harmless.", 1, ["MCTank"]), ("Harmless.", 2, [*MODELS]), ("Open: maybe.", 1, [*MODELS])],
)
def test_a_harmless_survivor_is_tried_in_one_model(sentence, effort, tried, tank, tmp_path, monkeypatch):
    """More effort, or a sentence that leaves the question open, brings in the other models."""
    store, mutant, models = Store(tmp_path), spec_mutants(tank)[0], []
    store.write("explained", "spec", "Tank", {mutant.key: sentence})

    def survives(model, sought, directory, effort, on_finding):
        for each in sought:
            models.append(model.name)
            on_finding(each, Finding(outcome=Outcome.SURVIVED, check=model.name))
        return bool(sought)

    monkeypatch.setattr("vsync_dev.mutants.by_rule.spec_search.search_model", survives)
    survey = Survey(tank, store)
    run_spec(survey, [mutant], effort, "", lambda line: None)
    assert (models, survey.status(mutant)) == (tried, "explained")


def test_an_explanation_counts_only_for_a_survivor(tank, tmp_path):
    store, (first, second, third, *_) = Store(tmp_path), spec_mutants(tank)
    store.write("explained", "spec", "Tank", dict.fromkeys((first.key, second.key, third.key, "Gone: x"), "Because."))
    put(store, first, Outcome.SURVIVED)
    put(store, second, Outcome.KILLED, "MCTank", "LevelInv")
    survey = Survey(tank, Store(tmp_path))
    assert [*map(survey.status, (first, second, third))] == ["explained", "invariant", NOT_RUN]
    assert survey.outdated_explanations("spec") == [("Tank", second.key), ("Tank", "Gone: x")]


def test_an_error_of_the_specification_needs_an_explanation(tank, tmp_path):
    store, (first, second, *_) = Store(tmp_path), spec_mutants(tank)
    store.write("explained", "spec", "Tank", {first.key: "Because."})
    put(store, first, Outcome.ERROR)
    put(store, second, Outcome.ERROR)
    assert [*map(Survey(tank, Store(tmp_path)).status, (first, second))] == ["error or timeout", "unexplained"]


# -- The code ---------------------------------------------------------------------------------------------

STOCK = """
class Stock:
    def __init__(self):
        self.items = 2

    def take(self, wanted):
        assert wanted >= 0
        if wanted > self.items or wanted == 7:
            return 0
        self.items -= wanted
        return min(wanted, 1)
"""


def take(text, wanted, probes=None):
    names = {"probes_": probes}
    exec(text, names)
    stock = names["Stock"]()
    return stock.take(wanted), stock.items


def test_each_guard_comparison_and_update_has_a_mutant_and_a_probe(tmp_path):
    """Probed code behaves as the original, and reports each mutant that would behave differently."""
    (tmp_path / "stock.py").write_text(STOCK)
    mutants = dict(enumerate(code_mutants(tmp_path)))
    differing = {}
    for wanted in range(4):
        probes = Probes()
        assert take(probed(tmp_path / "stock.py", mutants), wanted, probes) == take(STOCK, wanted)
        for number, mutant in mutants.items():
            if take(mutant.source(), wanted) != take(STOCK, wanted):
                assert number in probes.affected
                differing.setdefault(mutant.key, []).append(wanted)
    assert {mutant.key: differing.get(mutant.key) for mutant in mutants.values()} == {
        "take: never wanted > self.items": [3],
        "take: boundary wanted >= self.items": [2],
        "take: never wanted == 7": None,
        "take: drop self.items -= wanted": [1, 2],
        "take: swap min(wanted, 1)": [0, 2],
    }


def test_a_condition_that_raises_affects_its_mutant(tmp_path):
    """An access check may be such a condition, and the mutant skips it."""
    (tmp_path / "door.py").write_text("def enter(check):\n    if check():\n        is_open = 1\n")
    (mutant,) = code_mutants(tmp_path)
    exec(probed(mutant.path, {7: mutant}), names := {"probes_": (probes := Probes())})
    names["enter"](lambda: True)
    assert probes.affected == set()
    with pytest.raises(ZeroDivisionError):
        names["enter"](lambda: 1 / 0)
    assert probes.affected == {7}


def test_the_tests_of_every_target_exist():
    """Otherwise none of its mutants can be tried."""
    paths = [checkout_tests() / path for target in TARGETS.values() for path in target.tests]
    assert not [path for path in paths if not path.exists()]


def test_a_target_has_mutants_in_async_code_and_in_loops(tmp_path):
    path = tmp_path / TARGETS["ReadGate"].files[0]
    path.parent.mkdir(parents=True)
    path.write_text("async def close(keepers):\n    for keeper in keepers:\n        await keeper.close()\n")
    assert [(each.protocol, each.key) for each in code_mutants(tmp_path / "protocols")] == [
        ("ReadGate", "close: one keepers"),
        ("ReadGate", "close: drop await keeper.close()"),
    ]


@pytest.mark.long
@needs_fork
def test_a_search_stores_the_kills_of_a_test_under_its_guarantee(tmp_path):
    """It begins without records, and the mutants that it has not killed are still due."""
    test = "test_read_gate.py::test_an_answer_waits_for_a_barrier_that_begins_after_it"
    code, report = by_rule("--code", "ReadGate", "--only", test, "--results", tmp_path)
    found = {(each["status"], each["check"], each["by"], each["kind"]) for each in report["code"]}
    assert (code, found) == (1, {("other test", test, "NothingUndoneInv", "guarantee"), (NOT_RUN, None, None, None)})


@pytest.mark.long
@needs_fork
def test_an_exception_or_a_changed_trace_is_no_kill(tmp_path):
    """Only the first of these breaks what the scenario expects; the last one changes its recorded variables."""
    store = Store(tmp_path)
    keys = (
        "forward: drop self.flushes.add((self.who, k))",
        "forward: drop self._continuing[k] = continuing",
        "advance: drop self.flushes = {mark for mark in self.flushes if mark[1] > k}",
    )
    for mutant in code_mutants():
        if mutant.protocol == "Flush" and mutant.key in keys:
            put(store, mutant, Outcome.KILLED, "scenario flush/sender_crashes_after_reaching_one", "expectation")
    code, report = by_rule("--code", "--sample", "3", "--results", tmp_path)
    assert (code, report["sampled"], {each["mutant"] for each in report["outdated"]}) == (1, 3, set(keys[1:]))


@pytest.mark.long
@needs_fork
def test_a_measurement_counts_an_exception_as_caught_and_drops_no_slow_test(tmp_path):
    """No check would be quick enough for a search."""
    keys = {
        "forward: drop self._continuing[k] = continuing": "error",
        "forward: drop self.flushes.add((self.who, k))": "killed",
    }
    program = (
        "import sys; from vsync.cli import main; from vsync_dev.mutants.by_rule import code_search, measuring\n"
        "code_search.CHECK_SECONDS_MAX = 0.001\n"
        f"measuring.sample_of_kills = lambda mutants, *_: [each for each in mutants if each.key in {[*keys]}]\n"
        "sys.exit(main(sys.argv[1:]))"
    )
    words = ["--code", "Flush", "--only", "test_cbcast.py::test_cbcast", "--sample", "2", "--results", tmp_path]
    done = subprocess.run(
        [sys.executable, "-c", program, "dev", "mutants", "--by-rule", *words], capture_output=True, text=True
    )
    assert "Flush: 2 of 2 mutants are caught." in done.stdout, done.stderr
    assert {key: each.finding.outcome for key, each in Store(tmp_path).results("code", "Flush").items()} == keys


@pytest.mark.long
def test_a_measurement_samples_the_killed_mutants_of_the_protocols():
    mutants = code_mutants()
    sample = sample_of_kills(mutants, 5, seed=1)
    assert len([each for each in sample if each.protocol == "Lease"]) == 5
    assert all("protocols" in each.path.parts for each in sample)
    assert {Store().result(each).finding.outcome for each in sample[::10]} == {Outcome.KILLED}
    assert sample_of_kills(mutants[::-1], 5, seed=1) == sample
    assert sample_of_kills(mutants, 5, seed=2) != sample


# -- The stored results -----------------------------------------------------------------------------------


def test_each_checked_property_has_a_kind():
    """Types, tidiness and restatements with ENABLED are rules."""
    survey = Survey(spec_directory(), Store())
    kinds, listed = survey.properties.kinds, [(each, each.configuration.listed) for each in survey.models.values()]
    used = {
        survey.properties.entry(model, name) for model, its in listed for name in (*its.invariants, *its.properties)
    }
    assert used - kinds.keys() == set(), "add these to spec/checks/properties.toml"
    assert {kinds[name] for name in kinds if name.endswith(("TypeOK", "TidyInv", "AbleInv"))} == {Kind.RULE}


@pytest.mark.parametrize("side", [pytest.param(side, marks=[pytest.mark.long, for_a_release]) for side in KILLERS])
def test_exactly_the_survivors_are_explained(side):
    """So is each weakened guard of the views, the multicasts and the node that only a rule kills.

    Every mutant has a current result. An explanation is a whole sentence, and any other kill refutes it.
    """
    survey = Survey(spec_directory(), Store())
    mutants = survey.mutants(side)
    stale = {each.protocol for each in mutants if survey.status(each) == NOT_RUN}
    assert not stale, RENEW_FOR_RELEASE
    assert [each.key for each in mutants if survey.is_unexplained(each)] == []
    explained = [mutant for mutant in mutants if survey.store.explanation(mutant)]
    killed = [each for each in explained if survey.status(each) in KILLERS[side]]
    assert [each.key for each in killed if survey.column(each) not in (REASONED, OPEN)] == []
    assert [each.key for each in explained if not survey.store.explanation(each).endswith(".")] == []


@pytest.mark.parametrize(
    "words",
    [
        pytest.param(("--code", "--sample", "20"), marks=[needs_fork, for_a_release], id="code"),
        pytest.param(("--spec", "--sample", "4"), marks=[pytest.mark.java, for_a_release], id="spec"),
    ],
)
@pytest.mark.long
def test_a_sample_of_the_stored_kills_is_repeated(words):
    code, report = by_rule(*words)
    assert (code, report["outdated"]) == (0, [])
    assert report["sampled"] > 3


@pytest.mark.parametrize(
    ("words", "message"),
    [
        (("--effort", "2"), "add --by-rule"),
        (("--by-rule", "--sample", "1", "--again"), "--again"),
        (("--by-rule", "--spec", "Tnak"), "Did you mean Tank?"),
        (("--by-rule", "--spec", "--only", "Flush"), "no model has 'Flush' in its name"),
        (("--by-rule", "--spec", "--sample", "1"), "no stored kills"),
    ],
)
def test_bad_arguments_are_refused(words, message, tank, tmp_path, capsys):
    vsync = CommandLine(capsys)
    assert vsync("dev", "mutants", *words, "--spec-directory", tank, "--results", tmp_path) == 2
    assert message in " ".join(vsync.err.split())


@pytest.mark.parametrize("name", ["Tank.json", "spec/Tank.json"])
@pytest.mark.parametrize("text", ["<<<<<<< HEAD", '{"format": "vsync mutants results", "version": 3, "spec": {}}'])
def test_a_damaged_file_of_results_is_refused(name, text, tmp_path):
    """So is a file of a later version."""
    (tmp_path / "results" / "spec").mkdir(parents=True)
    (tmp_path / "results" / name).write_text(text)
    with pytest.raises(InputError, match="restore it from git"):
        Store(tmp_path).results("spec", "Tank")


def test_saving_one_side_keeps_the_other(tmp_path):
    """Both sides of a protocol share one file, even if two runs that began at the same time write them."""
    stores = {side: Store(tmp_path) for side in KILLERS}
    assert not any(store.results(side, "Tank") for store in stores.values() for side in KILLERS)
    for side, store in stores.items():
        store.write("results", side, "Tank", {"Fill: drop Count": {"finding": {"outcome": "survived"}, "digest": side}})
    assert [Store(tmp_path).results(side, "Tank")["Fill: drop Count"].digest for side in KILLERS] == [*KILLERS]
    assert [path.name for path in tmp_path.rglob("*.json")] == ["Tank.json"]


def test_records_of_version_1_are_read_and_carried_over(tmp_path):
    """`--results` may name a directory that a release with a file for each side has written."""
    shutil.copytree(DATA / "0.2.0" / "mutant_records_1", tmp_path, dirs_exist_ok=True)
    store = Store(tmp_path)
    spec, code = (dict(store.results(side, "Tank")) for side in KILLERS)
    killed = Finding(outcome=Outcome.KILLED, check="MCTank", by="LevelInv")
    assert spec["Fill: always level < 2"] == Result(finding=killed, digest="0a1b2c3d")
    assert code == {
        "take: never wanted == 7": Result(finding=Finding(outcome=Outcome.SURVIVED), digest="4e5f", effort=2)
    }
    assert store.explanations("code", "Tank") == {"take: never wanted == 7": "There are never seven items."}

    store.forget("spec", "Tank", "Fill: drop Count")
    store.save()
    del spec["Fill: drop Count"]
    assert [Store(tmp_path).results(side, "Tank") for side in KILLERS] == [spec, code]
