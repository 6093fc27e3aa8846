"""`vsync models --runs`, and the table beside a `.cfg` file, say how one model is checked."""

import pytest

from support.command_line import unwrapped
from vsync.cli import terminal
from vsync.modelcheck.catalog.models import load_models

KEYS = 'checks = "Counter"\nkind = "safety"\ntier = "quick"\nverdict = "holds"\nnote = "mine"\n'
BY_NAME_AND_FILE = ["CounterSmall", "Counter.tla CounterSmall.cfg"]


@pytest.fixture(autouse=True)
def in_the_folder(spec, monkeypatch):
    monkeypatch.chdir(spec)


def add_to_the_first_table(spec, lines):
    table = spec / "models.toml"
    table.write_text(table.read_text().replace('note = "up to 2"', f'note = "up to 2"\n{lines}'))


@pytest.mark.long
@pytest.mark.java
@pytest.mark.parametrize("name", ["CounterLarge", "Counter.tla CounterLarge.cfg"])
def test_runs_find_a_violation_only_within_their_steps(vsync, name):
    """The exit code is the verdict, although the table expects a violation, and the suggested command repeats it."""
    command = ("models", *name.split(), "--spec-directory", ".", "--runs", "3")
    assert vsync(*command, "--steps", "1") == 0
    assert "holds in 3 random runs" in vsync.out
    assert vsync(*command, "--seed", "0") == 1
    assert "--runs 3 --seed 0 --variables" in unwrapped(vsync.out)


@pytest.mark.java
@pytest.mark.parametrize("name", BY_NAME_AND_FILE)
@pytest.mark.parametrize(
    ("options", "settings"),
    [
        ("", "num=7 -depth 9 -seed 4"),
        ("--runs 2", "num=2 -depth 9 -seed 4"),
        ("--seed 5 --steps 3", "num=7 -depth 3 -seed 5"),
        ("--constant Limit=1", "num=7 -depth 9 -seed 4"),
    ],
)
def test_what_no_option_changes_stays_as_in_the_table(vsync, spec, name, options, settings):
    add_to_the_first_table(spec, "runs = 7\nsteps = 9\nseed = 4")
    assert vsync("models", *name.split(), "--spec-directory", ".", *options.split(), "--export", "../plain") == 0
    assert f"-simulate {settings}" in unwrapped(vsync.out)


@pytest.mark.long
@pytest.mark.java
@pytest.mark.parametrize(("keys", "code"), [("", 1), ("deadlock = false", 0)])
def test_a_named_file_obeys_the_key_deadlock_of_its_table(vsync, spec, keys, code):
    config = spec / "CounterSmall.cfg"
    config.write_text(config.read_text().replace("CHECK_DEADLOCK FALSE", ""))
    add_to_the_first_table(spec, keys)
    assert vsync("models", "Counter.tla", "CounterSmall.cfg", "--cores", "1") == code


@pytest.mark.parametrize("name", BY_NAME_AND_FILE)
@pytest.mark.parametrize(
    ("options", "message"),
    [
        ("--seed 0", "--seed is for random runs, and CounterSmall has none: add --runs"),
        ("--runs 2 --steps 3000000000", "steps is 3000000000, but must be at most 2147483647"),
        ("--runs 2 --engine apalache", "--runs requires --engine tlc"),
        ("--runs 2 --pin", "--pin"),
        ("--constant Limit 7", "--constant Limit has no value"),
        ("Limit=7", "put --constant before it"),
    ],
)
def test_a_change_that_cannot_be_made_is_refused(vsync, name, options, message):
    assert vsync("models", *name.split(), *options.split(), "--spec-directory", ".") == 2
    assert message in unwrapped(vsync.err)


def test_runs_are_for_one_model(vsync):
    assert vsync("models", "CounterSmall", "CounterLarge", "--runs", "2", "--spec-directory", ".") == 2
    assert "--runs changes one model, not 2" in vsync.err


@pytest.mark.long
@pytest.mark.java
@pytest.mark.parametrize(
    ("words", "line"),
    [
        ("CounterSmall", "models: CounterSmall (3 states, 0 of them still to explore)"),
        ("Counter.tla CounterSmall.cfg", "CounterSmall: 3 states, 0 of them still to explore"),
        ("CounterSmall --runs 2", "states in random runs"),
    ],
)
def test_a_log_gets_the_progress_of_a_search(vsync, monkeypatch, words, line):
    monkeypatch.setattr(terminal, "REPORT_SECONDS", 0)
    assert vsync("models", *words.split(), "--spec-directory", ".", "--cores", "1") == 0
    assert line in vsync.err


def test_a_base_and_a_module_may_be_bundled(spec):
    """The bundled base has a base itself, which a table of the same name does not replace."""
    mine = f'[Mine]\n{KEYS}module = "MCFlush"\nbase = "MCFlushService"\nCONSTANTS = ["MaxViews = 1"]\n'
    (spec / "models.toml").write_text(f'{mine}[MCFlush]\n{KEYS}module = "Counter"\n')
    (spec / "CounterSmall.cfg").rename(spec / "MCFlush.cfg")
    model = load_models(spec)[0]
    assert model.module.name == "MCFlush.tla"
    assert model.configuration.constants["MaxViews"] == "= 1"
    assert model.configuration.constants["Founders"].startswith("<-")
    assert "ServiceProp" in model.configuration.listed.properties
