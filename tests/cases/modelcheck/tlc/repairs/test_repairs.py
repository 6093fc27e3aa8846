"""The bundled TLC gets each model of `faults` right with the repairs, and wrong without them."""

import contextlib
import os
import subprocess
import sys
import zipfile

import pytest

from support.effort import one_in
from support.plain_tlc import another_jar
from vsync.errors import EngineError
from vsync.modelcheck.tlc.installation import find_jar, find_java, jvm_library
from vsync.modelcheck.tlc.repairs import combined
from vsync.modelcheck.tlc.repairs.class_path import REPAIRS, class_path
from vsync.modelcheck.tlc.repairs.classes import Classes
from vsync.modelcheck.tlc.repairs.compiler import apply_repair
from vsync.modelcheck.tlc.shared_jvm import SharedJvm
from vsync.modelcheck.tlc.tlc import RandomRuns, TlcVerdict, run_tlc

from .faults import FAULTS, HOLDS, SAFETY, Fault

pytestmark = pytest.mark.java

SHARING = [name for name, fault in FAULTS.items() if fault.can_share_a_jvm]
ALONE = [name for name in FAULTS if name not in SHARING]


@pytest.fixture(autouse=True)
def bundled_tlc(monkeypatch):
    monkeypatch.delenv("VSYNC_TLA2TOOLS", raising=False)


@pytest.fixture
def jvm():
    with contextlib.closing(SharedJvm()) as jvm:
        yield jvm


def test_each_repair_has_a_model():
    """Those of the network have tests of their own."""
    assert {fault.repair for fault in FAULTS.values()} == set(REPAIRS) - {combined.METHODS}


@pytest.mark.parametrize(
    ("method", "says"),
    [("isValid(self, invariant: Action, state)", "overridden twice"), ("drawingOf(self, node)", "from a repair")],
)
def test_a_method_is_overridden_in_one_place(method, says):
    """Otherwise the result would depend on the order of the repairs."""
    with zipfile.ZipFile(find_jar()) as jar:
        classes = Classes(jar)
        for repair in REPAIRS:
            apply_repair(repair, classes)
        with pytest.raises(AssertionError, match=says):
            apply_repair(f"class Tool:\n    @override\n    def {method}:\n        return 0", classes)


def test_the_models_of_safety_get_the_right_verdict(tmp_path, jvm):
    """They share a JVM, since starting one takes ten times as long as they do."""
    for name in SHARING:
        result = run_tlc(*FAULTS[name].write(tmp_path), brief=True, jvm=jvm)
        assert result.verdict is FAULTS[name].right, name
        assert FAULTS[name].says in result.message, name


@pytest.mark.parametrize("name", one_in(17, ALONE))
def test_a_model_with_liveness_random_runs_or_several_workers_gets_the_right_verdict(tmp_path, name):
    """It needs a JVM of its own."""
    fault = FAULTS[name]
    result = run_tlc(*fault.write(tmp_path), brief=True, workers=fault.workers, random=fault.random)
    assert result.verdict is fault.right, result.message
    assert fault.says in result.message


@pytest.mark.long
def test_another_jar_runs_as_it_is(tmp_path, monkeypatch, jvm):
    """So each model does show its fault."""
    monkeypatch.setenv("VSYNC_TLA2TOOLS", another_jar(tmp_path))
    for name in SHARING:
        fault = FAULTS[name]
        if fault.wrong and not fault.plain_cache:
            assert run_tlc(*fault.write(tmp_path), brief=True, jvm=jvm).verdict is fault.wrong, name


@pytest.mark.long
@pytest.mark.parametrize("name", [name for name, fault in FAULTS.items() if fault.workers == 1])
def test_each_model_shows_its_fault_in_a_jvm_of_its_own(tmp_path, monkeypatch, name):
    """The race of two workers is left out, since it need not happen."""
    monkeypatch.setenv("VSYNC_TLA2TOOLS", another_jar(tmp_path))
    fault = FAULTS[name]
    with contextlib.nullcontext() if fault.wrong else pytest.raises(EngineError, match="TLC gave no verdict"):
        result = run_tlc(*fault.write(tmp_path), brief=True, cache=fault.plain_cache, random=fault.random)
        assert result.verdict is fault.wrong
        assert not fault.says or fault.says not in result.message


RIGHT_ALREADY = {
    "a recursion over a set": r"""
        RECURSIVE Total(_)
        Total(S) == IF S = {} THEN 0 ELSE LET s == CHOOSE t \in S : TRUE IN x + Total(S \ {s})
        Next == x' = (Total(1..40) + 1) % 3 /\ y' = y
        Inv == Total(1..40) = 40 * x""",
    "a recursion over a function that is built in each round": r"""
        RECURSIVE Sum(_)
        Sum(s) == IF Len(s) = 0 THEN 0 ELSE s[1] + Sum([i \in 1..Len(s) - 1 |-> s[i + 1]])
        Next == x' = 1 /\ y' = Sum([i \in 1..40 |-> 1])'
        Inv == y = 40 * x""",
    "a function that reads a variable which gets its value later": r"""
        Use(f) == x' = f[1] /\ y' = f[2]
        Next == Use([i \in 1..2 |-> IF i = 1 THEN 1 - x ELSE x'])
        Inv == x = y""",
    "such a function in a record": r"""
        Use(r) == x' = r.f[1] /\ y' = r.f[2]
        Next == Use([f |-> [i \in 1..2 |-> IF i = 1 THEN 1 - x ELSE x']])
        Inv == x = y""",
    "such a function in a table in a tuple": r"""
        Use(t) == x' = t[1][0][1] /\ y' = t[1][0][2]
        Next == Use(<<0 :> [i \in 1..2 |-> IF i = 1 THEN 1 - x ELSE x']>>)
        Inv == x = y""",
    "such a filtered set in a union": r"""
        Use(S) == 7 \in S /\ x' = 1 - x /\ y' = IF 1 \in S THEN 1 ELSE 0
        Next == Use({i \in Nat : i = 7 \/ i = x'} \cup {i \in Nat : i = 8})
        Inv == x = y""",
    "one argument before and after the step": r"""
        Grows(v) == v < 2 /\ x' = v + 1 /\ y' = v'
        Next == Grows(x + 0)
        Inv == x = y""",
}


@pytest.mark.long
def test_the_cache_is_quick_and_keeps_no_value_too_long(tmp_path, jvm):
    """Without a cache, each recursion would take 2^40 steps."""
    for name, text in RIGHT_ALREADY.items():
        model = "\n        VARIABLES x, y\n        Init == x = 0 /\\ y = 0" + text
        files = Fault(repair="", model=model, config=SAFETY, right=HOLDS, wrong=None).write(tmp_path)
        result = run_tlc(*files, brief=True, jvm=jvm, timeout_seconds=200)
        assert result.verdict is HOLDS, f"{name}: {result.message}"
        assert result.distinct > 1, name


@pytest.mark.long
def test_the_repairs_of_instances_leave_a_right_model_right(tmp_path, jvm):
    """Only the unused Spec has Inner's own Init. Secret has one value. Add reads K, which only I replaces."""
    model = r"""
        VARIABLE x
        Add(v) == v + K
        INSTANCE Inner WITH y <- x
        I == INSTANCE Inner WITH y <- x, K <- 5
        Start == x = Secret
        Inv == x = Secret /\ At(Add) = 2 /\ I!At(LAMBDA v : v + 1) = 1 /\ I!Drawn = 5"""
    inner = r"""
        VARIABLE y
        At(F(_)) == F(0)
        Drawn == OfK
        Init == y = 0
        Next == UNCHANGED y
        Spec == Init /\ [][Next]_y"""
    base = "\nCONSTANT K\nSecret == RandomElement(1..9999)\nOfK == RandomElement({K})"
    config = f"{SAFETY} CONSTANTS K = 2 Init <- Start"
    fault = Fault(repair="", model=model, inner=inner, base=base, config=config, right=HOLDS, wrong=None)
    result = run_tlc(*fault.write(tmp_path), brief=True, jvm=jvm)
    assert result.verdict is HOLDS, result.message


@pytest.mark.long
def test_an_action_from_outside_an_instance_keeps_its_replacements_within_enabled(tmp_path, jvm):
    """So Merged!Step is impossible there, though not within Inner. A variable without a prime is always replaced."""
    model = r"""
        VARIABLES u, v
        Same == INSTANCE Inner
        Merged == INSTANCE Inner WITH v <- u
        Init == u = 0 /\ v = 0
        Next == UNCHANGED <<u, v>>
        Inv == Same!Passed /\ ~Merged!Can(Merged!Step) /\ Merged!Direct /\ Merged!Read"""
    inner = r"""
        VARIABLES u, v
        Step == u' = 0 /\ v' = 1
        Can(action) == ENABLED action
        CanAt(now) == ENABLED (now = 0 /\ Step)
        Passed == Can(Step)
        Direct == ENABLED Step
        Read == CanAt(u)"""
    fault = Fault(repair="", model=model, inner=inner, right=HOLDS, wrong=None)
    result = run_tlc(*fault.write(tmp_path), brief=True, jvm=jvm)
    assert result.verdict is HOLDS, result.message


@pytest.mark.long
def test_a_draw_of_one_worker_does_not_make_the_value_of_another_random(tmp_path):
    """A random value is kept, but this function must be computed again once x' has its value."""
    model = r"""
        VARIABLES n, x, y
        Init == n \in 1..400 /\ x = 0 /\ y = 0
        Slowly(f) == IF \A i \in 1..5000 : i > n - 400 THEN f ELSE <<>>
        Use(f) == x' = f[1] /\ y' = f[2]
        Next == /\ x = 0 /\ UNCHANGED n
                /\ \/ Use(Slowly([i \in 1..2 |-> IF i = 1 THEN 1 - x ELSE x']))
                   \/ x' = RandomElement(2..3) /\ y' = x'
        Inv == x = y"""
    files = Fault(repair="", model=model, config=SAFETY, right=HOLDS, wrong=None).write(tmp_path)
    result = run_tlc(*files, brief=True, workers=2)
    assert result.verdict is HOLDS, result.message


@pytest.mark.long
@pytest.mark.parametrize(("was_up", "right"), [("TRUE", TlcVerdict.INVARIANT), ("FALSE", HOLDS)])
def test_a_function_in_a_random_run_keeps_the_values_of_its_own_step(tmp_path, was_up, right):
    """TLC read the `up` of the third step, and so gave the opposite verdict."""
    model = rf"""
        VARIABLES step, up, link
        Pairs == {{1, 2}} \X {{1, 2}}
        Init == step = 0 /\ up = {was_up} /\ link = [pair \in Pairs |-> FALSE]
        Next == \/ step = 0 /\ link' = [pair \in Pairs |-> up] /\ step' = 1 /\ UNCHANGED up
                \/ step = 1 /\ up' = ~up /\ step' = 2 /\ UNCHANGED link
                \/ step = 2 /\ link[1, 2] /\ step' = 3 /\ UNCHANGED <<up, link>>
        Inv == step < 3"""
    files = Fault(repair="", model=model, right=right, wrong=None).write(tmp_path)
    assert run_tlc(*files, brief=True, random=RandomRuns(runs=2, steps=5, seed=1)).verdict is right


@pytest.mark.long
def test_a_violation_stands_if_its_random_run_cannot_be_shown(tmp_path):
    """TLC cannot take the fingerprint of a function over Nat."""
    model = "\nVARIABLE f\nInit == f = [i \\in Nat |-> 0]\nNext == f' = [f EXCEPT ![0] = 1]\nInv == f[0] = 0"
    files = Fault(repair="", model=model, right=TlcVerdict.INVARIANT, wrong=None).write(tmp_path)
    result = run_tlc(*files, brief=True, random=RandomRuns(runs=2, steps=5, seed=1))
    assert result.verdict is TlcVerdict.INVARIANT
    assert "such as a function over Nat" in " ".join(result.warnings)


@pytest.mark.long
def test_a_property_without_a_value_in_the_initial_state_is_an_error(tmp_path):
    """TLC ends with the exit code 0 then."""
    model = "\nVARIABLE q\nSpec == q = <<>> /\\ [][q' = <<1>>]_q\nProp == []<>(Head(q) = 1) /\\ <>(Head(q) = 2)"
    files = Fault(repair="", model=model, config="SPECIFICATION Spec PROPERTY Prop", right=HOLDS, wrong=None)
    result = run_tlc(*files.write(tmp_path), brief=True)
    assert result.verdict is TlcVerdict.EVALUATION_ERROR
    assert "Head" in result.message


@pytest.mark.long
def test_fairness_and_a_constant_conjunct_are_not_refused(tmp_path):
    """No finite run violates them. TLC could not translate them all, but need not without a liveness property."""
    model = r"""
        VARIABLE x
        Flip == x' = 1 - x
        Fair(A) == WF_x(A)
        Always(F) == []F
        I == INSTANCE Inner WITH y <- x
        Strict == 1 = 2
        RECURSIVE Each(_)
        Each(n) == IF n = 0 THEN TRUE ELSE WF_x(Flip) /\ Each(n - 1)
        Spec == /\ x = 0 /\ [][Flip]_x /\ []<>(x = 1) /\ [](x = 1 => <>(x = 0)) /\ []TRUE
                /\ Fair(Flip) /\ Always(<>(x = 1)) /\ ~[](x = 0) /\ (x = 0 ~> x = 1) /\ I!Fair /\ Each(2)
                /\ (<>(x = 1) => SF_x(Flip)) /\ ([](x = 0) \/ <>[](x < 2)) /\ (x = 0 => WF_x(Flip))
                /\ (IF x = 0 THEN WF_x(Flip) ELSE TRUE) /\ (CASE 1 = 2 -> WF_x(Flip) [] OTHER -> SF_x(Flip))
                /\ (Strict => [](x = 0)) /\ (<>(x = 1) <=> []<>(x = 0)) /\ (IF <>(x = 1) THEN WF_x(Flip) ELSE TRUE)
                /\ \A n \in Nat : n > 0 => LET Step == Flip IN named(n) :: WF_x(Step)"""
    inner, config = "\nVARIABLE y\nFair == WF_y(y' = 1 - y)", "SPECIFICATION Spec"
    files = Fault(repair="", model=model, inner=inner, config=config, right=HOLDS, wrong=None).write(tmp_path)
    result = run_tlc(*files, brief=True)
    assert result.verdict is HOLDS, result.message


@pytest.mark.long
@pytest.mark.parametrize("distributed", [False, True])
def test_java_accepts_the_repaired_classes(tmp_path, distributed):
    """vsync turns Java's verifier off for a quicker start. Here it checks each class as that is loaded."""
    classes = class_path(find_jar(), tmp_path, distributed=distributed)
    with zipfile.ZipFile(classes.split(os.pathsep)[0]) as repairs:
        names = [name.removesuffix(".class") for name in repairs.namelist()]
    program = (
        "import sys, jpype\n"
        "jpype.startJVM('-Xverify:all', jvmpath=sys.argv[1], classpath=sys.argv[2].split(sys.argv[3]))\n"
        "for name in sys.argv[4:]:\n"
        "    jpype.JClass(name.replace('/', '.'))\n"
    )
    command = [sys.executable, "-c", program, jvm_library(find_java()), classes, os.pathsep, *names]
    done = subprocess.run(command, capture_output=True, text=True, cwd=tmp_path, check=False)
    assert done.returncode == 0, done.stderr


def test_a_temporary_directory_that_java_would_split_is_refused(tmp_path):
    """Java would skip both halves of its name, and run TLC without the repairs."""
    with pytest.raises(EngineError, match="set TMPDIR"):
        class_path(find_jar(), tmp_path / f"a{os.pathsep}b")


@pytest.mark.parametrize("name", one_in(2, ["36 strong fairnesses", "[]P in the specification"]))
def test_a_refusal_says_what_to_do_and_promises_nothing_of_a_newer_tlc(vsync, tmp_path, name):
    """A newer one refuses these too."""
    _, config = FAULTS[name].write(tmp_path)
    assert vsync("models", config, "--cores", "1") == 2
    assert FAULTS[name].says in " ".join(vsync.err.split())
    assert "newer" not in vsync.err


@pytest.mark.long
def test_the_story_of_a_counterexample_is_evaluated_with_the_repairs(vsync, tmp_path):
    """Without them, the formula would be true of TLC's run."""
    model = (
        "\nVARIABLE x\nInit == x = 1\nNext == UNCHANGED x\nInv == Tail([[i \\in 1..3 |-> 0] EXCEPT ![2] = x])[1] = 0"
    )
    _, config = Fault(repair="", model=model, right=TlcVerdict.INVARIANT, wrong=None).write(tmp_path)
    assert vsync("models", config, "--cores", "1") == 1
    assert "Inv is violated. It says" in " ".join(vsync.out.split())


@pytest.mark.long
@pytest.mark.sockets
def test_the_workers_of_the_distributed_mode_have_the_repairs(vsync, tmp_path):
    """They evaluate the actions."""
    FAULTS["a definition named like a variable"].write(tmp_path)
    table = (
        '[Model]\nchecks = "Model"\nkind = "safety"\ntier = "quick"\nverdict = "holds"\nnote = "-"\nlength = "brief"\n'
    )
    (tmp_path / "models.toml").write_text(table)
    assert vsync("models", "--spec-directory", tmp_path, "--distributed", "--cores", "2", "--json") == 0
    assert vsync.json["models"][0]["distributed"]
