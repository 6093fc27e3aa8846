"""Liveness gets a verdict only where TLC can know it, and the verdict names its conditions."""

import pytest

from support.effort import one_in

pytestmark = pytest.mark.java

COUNT = r"""---- MODULE Count ----
EXTENDS Integers, TLC
CONSTANT Clients
VARIABLE n
Grows == n = 0 /\ [][n' = n + 1]_n /\ WF_n(n' = n + 1)
Turn == n' = (n + 1) % 3
Turns == n = 0 /\ [][Turn]_n /\ WF_n(Turn)
Small == n < 4
SmallStep == n' < 4
Same == n
Natural == n >= 0
BelowTwo == n < 2
Moves == [][n' # n]_n
NeverBack == [][n' > n]_n
GetsNegative == <>(n < 0)
Returns == []<>(n = 0)

Passes == n \in Clients /\ [][n' \in Clients]_n /\ WF_n(n' \in Clients)
Settles == \E c \in Clients : <>[](n = c)
Go(c, old, new) == n[c] = old /\ n' = [n EXCEPT ![c] = new]
Serves == /\ n = [c \in Clients |-> "idle"]
          /\ [][\E c \in Clients : Go(c, "idle", "waits") \/ Go(c, "waits", "done")]_n
          /\ \A c \in Clients : WF_n(Go(c, "waits", "done"))
Served == \A c \in Clients : n[c] = "waits" ~> n[c] = "done"
StaysClient == [](n \in Clients)
Alike == Permutations(Clients)
====
"""
TABLE = '[Count]\nchecks = "Count"\nkind = "safety"\ntier = "quick"\nnote = "-"\nlength = "brief"\n'


@pytest.fixture
def check(vsync, tmp_path, monkeypatch):
    """Check a configuration in a table with these keys, and return the exit code."""
    monkeypatch.setenv("XDG_STATE_HOME", str(tmp_path / ".state"))

    def run(config, *options, keys='verdict = "holds"'):
        (tmp_path / "Count.tla").write_text(COUNT)
        (tmp_path / "Count.cfg").write_text(f"CONSTANT Clients = {{a, b}} CHECK_DEADLOCK FALSE SPECIFICATION {config}")
        (tmp_path / "models.toml").write_text(TABLE + keys)
        return vsync("models", "--spec-directory", tmp_path, "--cores", "1", *options)

    return run


def said(vsync):
    return " ".join(vsync.out.split())


@pytest.mark.parametrize(("config", "code"), one_in(2, [("Passes PROPERTY Settles", 1), ("Serves PROPERTY Served", 0)]))
def test_liveness_is_checked_without_the_symmetry(vsync, check, config, code):
    """Under it, TLC misses the first violation, and reports a second that is none."""
    assert check(f"{config} SYMMETRY Alike") == code
    assert "checked without its SYMMETRY" in said(vsync)


def test_a_property_of_safety_keeps_the_symmetry(vsync, check):
    """The two states count as one."""
    assert check("Passes PROPERTY StaysClient SYMMETRY Alike", "--json") == 0
    assert vsync.json["models"][0]["states"] == 1


@pytest.mark.long
def test_constraints_that_leave_no_fair_run_give_no_verdict(vsync, check):
    """The report names what held, which includes a property of safety."""
    assert check("Grows CONSTRAINT Small INVARIANT Natural PROPERTIES Moves GetsNegative") == 2
    assert "Count has no verdict on GetsNegative" in said(vsync)
    assert "Held: Natural; Moves" in said(vsync)
    assert "cut off every fair run" in said(vsync)


def test_a_model_without_a_verdict_has_still_run(vsync, check, tmp_path):
    """Checking it again would not help. The report names the TLC, since that has found what held."""
    (tmp_path / "results.toml").touch()
    assert check("Turns INVARIANT Natural PROPERTY Returns", keys='verdict = "holds"\nruns = 5') == 2
    assert "not run" not in said(vsync)
    assert "with vsync's repairs" in said(vsync)


@pytest.mark.long
def test_no_verdict_is_not_pinned(vsync, check, tmp_path):
    """Here the constraint is about steps."""
    assert check("Grows ACTION_CONSTRAINT SmallStep PROPERTY GetsNegative", "--pin", "--json") == 2
    (model,) = vsync.json["models"]
    assert model["verdict"] == "liveness undecided"
    assert model["undecided"] == ["GetsNegative"]
    assert "states" not in (tmp_path / "models.toml").read_text()


@pytest.mark.parametrize(
    ("config", "code", "verdict"),
    one_in(
        5,
        [
            ("Turns CONSTRAINT Small PROPERTY Returns", 0, "holds within its constraint, in all 3 states"),
            ("Turns VIEW Same PROPERTY Returns", 0, "holds under its view, in all 3 states"),
            ("Turns CONSTRAINT Small PROPERTY GetsNegative", 1, "violates GetsNegative"),
            ("Turns CONSTRAINT Small PROPERTY Moves", 0, "holds in all 3 states"),
            ("Grows CONSTRAINT Small INVARIANT BelowTwo PROPERTY GetsNegative", 1, "violates BelowTwo"),
        ],
    ),
    ids=["constraint", "view", "violated", "no liveness", "another violation"],
)
def test_a_verdict_names_what_its_liveness_rests_on(vsync, check, config, code, verdict):
    """A fair run within the constraint is a run of the model, so a violation needs no condition."""
    assert check(config) == code
    assert f"Count {verdict}" in said(vsync)


@pytest.mark.long
def test_a_resumed_verdict_keeps_its_condition(vsync, check):
    """TLC's output is not saved."""
    assert check("Turns VIEW Same PROPERTY Returns", "--full") == 0
    assert check("Turns VIEW Same PROPERTY Returns", "--resume") == 0
    assert "holds under its view" in said(vsync)


@pytest.mark.long
@pytest.mark.parametrize(
    ("live", "expects"), [("Returns", '"holds"'), ("GetsNegative", '"violated"\nby = "GetsNegative"')]
)
def test_random_runs_give_no_verdict_on_liveness(vsync, check, live, expects):
    """That is so whatever TLC reports, and whatever the table expects."""
    assert check(f"Turns INVARIANT Natural PROPERTY {live}", keys=f"runs = 5\nverdict = {expects}") == 2
    assert f"Count has no verdict on {live}" in said(vsync)
    assert "Held: Natural" in said(vsync)
    assert "Check it in a full search" in said(vsync)


@pytest.mark.long
def test_random_runs_still_find_a_violation_of_safety(vsync, check):
    """It is that of a property, beside one of liveness."""
    assert check("Turns PROPERTIES GetsNegative NeverBack", keys='runs = 5\nverdict = "holds"') == 1
    assert "Count violates NeverBack" in said(vsync)


@pytest.mark.long
def test_each_of_several_files_says_what_held(vsync, check, tmp_path):
    """They are named by their configurations."""
    check("Grows CONSTRAINT Small INVARIANT Natural PROPERTY GetsNegative", "--list")
    (tmp_path / "Count_Safe.cfg").write_text("CONSTANT Clients = {a} SPECIFICATION Turns")
    assert vsync("models", tmp_path / "Count.cfg", tmp_path / "Count_Safe.cfg", "--cores", "1") == 2
    assert "Count has no verdict on GetsNegative. The constraints cut off" in said(vsync)
    assert "Held in Count: Natural" in said(vsync)
