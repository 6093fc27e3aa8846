"""A user's model gets the verdict of plain Apalache, and "inductive" only if every run stays within `start`.

Each test runs with a stand-in, and with the real Apalache if that is installed.
"""

import json
import shlex
import sys

import pytest

from support import apalache_stand_in
from support.effort import one_in
from vsync.cli.modelcheck import apalache_models
from vsync.modelcheck.apalache.apalache import EngineMissing, find_apalache

pytestmark = pytest.mark.java

BOUNDED = {"kind": "bounded", "length": 4, "next": "UpToLimit", "invariant": "NotEight"}
INDUCTIVE = {"kind": "inductive", "next": "Up", "invariant": "Even", "start": "AnyEven"}


@pytest.fixture(params=["stand-in", "real"])
def check(request, vsync, tmp_path, monkeypatch):
    """Returns a function that checks a model of `Counter` with these keys, and returns the exit code."""
    if request.param == "real":
        try:
            find_apalache()
        except EngineMissing as missing:
            pytest.skip(str(missing))
    else:
        program = tmp_path / "apalache-mc"
        program.write_text(f'#!/bin/sh\nexec "{sys.executable}" -I "{apalache_stand_in.__file__}" "$@"\n')
        program.chmod(0o755)
        monkeypatch.setenv("VSYNC_APALACHE", str(program))
    (tmp_path / "Counter.tla").write_text(apalache_stand_in.COUNTER)

    def check(keys, *options):
        table = {"checks": "Counter", "constants": "Two", "init": "Init", "verdict": "holds", "note": "-"} | keys
        lines = [f"{key} = {json.dumps(value)}" for key, value in table.items()]
        (tmp_path / "apalache.toml").write_text("\n".join(["[Counter]", *lines, ""]))
        return vsync("models", "--engine", "apalache", "--spec-directory", tmp_path, *options)

    return check


def questions(vsync):
    return [answer["question"] for answer in vsync.json["models"][0]["answers"]]


def test_an_interruption_keeps_a_violation(check, vsync, monkeypatch):
    """Without one, there is no result."""
    run_models = apalache_models.run_symbolic_models

    def interrupted(*given, **options):
        run_models(*given, **options)
        raise KeyboardInterrupt

    monkeypatch.setattr(apalache_models, "run_symbolic_models", interrupted)
    assert check(BOUNDED, "--json") == 1
    assert vsync.json["models"][0]["verdict"] == "deadlock reached"
    assert check(BOUNDED | {"length": 1}) == 2


def test_a_deadlock_is_a_verdict_with_its_run(check, vsync, tmp_path):
    """It is no violation of the invariant, so it does not satisfy a table that expects one."""
    assert check(BOUNDED | {"verdict": "violated"}, "--json", "--counterexamples", tmp_path / "found") == 1
    [model] = vsync.json["models"]
    assert model["verdict"] == "deadlock reached"
    assert model["answers"][0]["counterexample_length"] == 3
    assert "deadlock = false" in model["reasons"][0]
    assert vsync("show", tmp_path / "found" / "Counter.itf.json", "-o", tmp_path / "run.svg") == 1


def test_runs_may_end_if_the_check_for_deadlocks_is_off(check, vsync):
    """The invariant is still checked."""
    assert check(BOUNDED | {"deadlock": False}) == 0
    assert check(BOUNDED | {"deadlock": False, "invariant": "Even"}, "--json") == 1
    assert vsync.json["models"][0]["verdict"] == "violated"


@pytest.mark.parametrize("deadlock", [True, False])
@pytest.mark.parametrize("mistake", [{"init": "Nowhere"}, {"constants": "Zero"}], ids=["no state", "false ASSUME"])
def test_a_model_without_a_first_state_has_no_verdict(check, vsync, mistake, deadlock):
    """Apalache calls it a deadlock, or finds no error in it."""
    assert check(BOUNDED | mistake | {"deadlock": deadlock}, "--json") == 2
    [model] = vsync.json["models"]
    assert model["verdict"] is None
    assert "no first state" in model["reasons"][0]


def test_a_first_state_is_needed_even_if_apalache_never_checks_for_deadlocks(check, vsync, tmp_path, monkeypatch):
    """A user's own configuration of Apalache can turn that check off, as this launcher does."""
    launcher = tmp_path / "launcher"
    launcher.write_text(f'#!/bin/sh\nshift\nexec {shlex.join(find_apalache())} check --no-deadlock=true "$@"\n')
    launcher.chmod(0o755)
    monkeypatch.setenv("VSYNC_APALACHE", str(launcher))
    assert check(BOUNDED | {"init": "Nowhere"}, "--json") == 2
    assert "no first state" in vsync.json["models"][0]["reasons"][0]


def test_the_questions_about_start_come_last(check, vsync):
    """If they hold, nothing is assumed."""
    assert check(INDUCTIVE | {"implies": "Even"}, "--json") == 0
    assert questions(vsync) == ["at first", "step", "implies", "start at first", "start step"]
    assert vsync.json["models"][0]["assumed"] == []


@pytest.mark.parametrize(
    ("keys", "code"),
    [({"invariant": "AnyEven"}, 0), ({"verdict": "violated"}, 1), ({"next": "UpToLimit"}, 1)],
    ids=["start is the invariant", "a violation is expected", "the step is violated"],
)
def test_start_is_not_asked_about_without_need(check, vsync, keys, code):
    """The questions could not change the result."""
    assert check(INDUCTIVE | keys, "--json") == code
    assert questions(vsync) == ["at first", "step"]


@pytest.mark.parametrize(
    ("keys", "claim"),
    [
        ({"invariant": "NotEight", "start": "SmallNotEight"}, "each step preserves SmallNotEight"),
        ({"start": "PositiveEven"}, "Init implies PositiveEven"),
    ],
)
def test_a_start_that_leaves_out_reachable_states_fails(check, vsync, keys, claim):
    """The counter reaches 8, although no step from 0..4 does. Such a verdict is not recorded."""
    assert check(INDUCTIVE | keys, "--json", "--pin") == 1
    assert f"it is false that {claim}" in vsync.json["models"][0]["reasons"][0]
    assert vsync.json["pinned"] == []


@pytest.mark.parametrize("start", ["GeneratedEven", "QuantifiedEven"])
def test_a_start_that_apalache_cannot_test_for_is_assumed(check, vsync, monkeypatch, start):
    """As an invariant, it refutes the first in every state, and fails on the second."""
    monkeypatch.setenv("COLUMNS", "400")
    assert check(INDUCTIVE | {"start": start}) == 0
    assert f"holds, assuming {start}" in vsync.out
    assert f"Assumed, but not checked: Init implies {start} and each step preserves {start}." in vsync.out
    assert "inductively" not in vsync.out


@pytest.mark.parametrize(
    ("keys", "code", "verdict"),
    [
        ({}, 0, "holds, inductively"),
        ({"invariant": "NotEight", "start": "SmallNotEight"}, 1, "violates SmallNotEight"),
        ({"start": "GeneratedEven"}, 1, "holds, assuming GeneratedEven"),
    ],
    ids=["start is preserved", "start is too narrow", "start is assumed"],
)
def test_a_transition_that_is_never_enabled_fails_only_an_assumed_start(check, vsync, monkeypatch, keys, code, verdict):
    """If no run leaves `start`, no run takes that transition. The report names it in any case."""
    monkeypatch.setenv("COLUMNS", "400")
    assert check(INDUCTIVE | {"next": "UpOrFromSeven"} | keys) == code
    assert verdict in vsync.out
    assert vsync.out.count("are never enabled") == 1


@pytest.mark.parametrize(
    ("implies", "code"),
    one_in(2, [("Grows", 0), ("AlwaysShrinks", 1), ("ShrinksByFunction", 1), ("ShrinksBySymbol", 1)]),
)
def test_a_property_with_a_prime_is_checked_on_the_steps(check, vsync, implies, code):
    """Without a step, Apalache would find no error in any of them."""
    assert check(INDUCTIVE | {"implies": implies}, "--json") == code
    assert "implies" in questions(vsync)


@pytest.mark.parametrize(
    "keys",
    [
        INDUCTIVE | {"next": "UpOrRest", "implies": "Grows"},
        INDUCTIVE | {"next": "UpOrRest", "invariant": "Grows"},
        BOUNDED | {"next": "UpOrRest", "invariant": "Grows", "length": 1},
        BOUNDED | {"next": "UpThenRest", "invariant": "Grows", "length": 2},
    ],
    ids=["implies", "inductive", "an odd step", "an even step"],
)
def test_a_formula_with_a_prime_is_checked_on_a_step_that_leaves_its_variables_alone(check, vsync, keys):
    """Plain Apalache skips it there."""
    assert check(keys, "--json") == 1
    assert vsync.json["models"][0]["verdict"] == "violated"


def test_the_two_searches_for_a_formula_with_a_prime_give_one_verdict(check, vsync):
    """Runs end after two steps. A violation in the second step comes before that deadlock."""
    assert check(BOUNDED | {"invariant": "StaysBelowTwo", "verdict": "violated"}) == 0
    assert check(BOUNDED | {"invariant": "Grows", "length": 2}) == 0
    assert check(BOUNDED | {"invariant": "Grows"}, "--json") == 1
    assert vsync.json["models"][0]["verdict"] == "deadlock reached"


def test_a_property_without_a_prime_is_asked_without_a_step(check, vsync, tmp_path):
    """So its pin stays valid. A string or a field is no mention of an action."""
    assert check(INDUCTIVE | {"implies": "Named"}, "--export", tmp_path / "out") == 0
    assert "--inv=Named --length=0" in " ".join(vsync.out.split())
    assert "tuning" not in vsync.out


@pytest.mark.parametrize("has_results", one_in(4, [True, False]), ids=["results.toml", "table"])
def test_a_pin_says_what_was_assumed(check, vsync, tmp_path, monkeypatch, has_results):
    """It stops saying so when a later pin has checked `start`."""
    monkeypatch.setenv("COLUMNS", "400")
    if has_results:
        (tmp_path / "results.toml").touch()
    models = ("models", "--engine", "apalache", "--spec-directory", tmp_path)
    assert check(INDUCTIVE | {"start": "GeneratedEven"}, "--pin") == 0
    assert vsync(*models, "--list") == 0
    assert "holds, assuming GeneratedEven (Apalache" in vsync.out
    assert vsync(*models, "--list", "--json") == 0
    assert "GeneratedEven" in vsync.json["models"][0]["assumed"][0]

    table = tmp_path / "apalache.toml"
    table.write_text(table.read_text().replace('start = "GeneratedEven"', 'start = "AnyEven"'))
    assert vsync(*models, "--pin") == 0
    assert vsync(*models, "--list") == 0
    assert "holds (Apalache" in vsync.out


def test_an_export_has_every_question_with_its_options(check, vsync, tmp_path):
    """Plain Apalache then gives the same verdict."""
    assert check(INDUCTIVE | {"deadlock": False}, "--export", tmp_path / "out") == 0
    assert "--init=AnyEven --next=Up --inv=AnyEven --length=1 --no-deadlock=true" in " ".join(vsync.out.split())
