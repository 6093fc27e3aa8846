"""A configuration of the user's own checks deadlocks, as it does in plain TLC."""

import pytest

from vsync.files.locate import spec_directory
from vsync.modelcheck.catalog.deadlocks import names_of_bundled_models
from vsync.modelcheck.catalog.models import load_models
from vsync.modelcheck.tla.sources import bundled_modules

LOCKS = r"""---- MODULE {name} ----
EXTENDS {extends}
VARIABLE holder
Take(t, l) == holder[l] = 0 /\ (l = t \/ holder[t] = t) /\ holder' = [holder EXCEPT ![l] = t]
Free(t) == holder = <<t, t>> /\ holder' = <<0, 0>>
Locking == holder = <<0, 0>> /\ [][\E t, l \in {{1, 2}} : Take(t, l) \/ Free(t)]_holder
====
"""
TABLE = (
    '[{name}]\nchecks = "{name}"\nkind = "safety"\ntier = "quick"\nverdict = "holds"\nnote = "-"\nlength = "brief"\n'
)


def locks(folder, name="Locks", extends="Naturals", config="", keys=""):
    (folder / f"{name}.tla").write_text(LOCKS.format(name=name, extends=extends))
    (folder / f"{name}.cfg").write_text(f"SPECIFICATION Locking {config}")
    (folder / "models.toml").write_text(TABLE.format(name=name) + keys)
    return folder / f"{name}.cfg"


@pytest.mark.parametrize(
    ("model", "is_checked"),
    [
        ({}, True),
        ({"config": "CHECK_DEADLOCK FALSE"}, False),
        ({"keys": "deadlock = false"}, False),
        ({"name": "MCLocks"}, True),
        ({"extends": "Flush"}, True),
        ({"extends": "MCFlush"}, False),
        ({"extends": "Between"}, False),
        ({"name": "MCFlush"}, False),
        ({"name": "MCVirtualSynchrony"}, False),
        ({"extends": "MCFlush", "config": "CHECK_DEADLOCK TRUE"}, True),
        ({"extends": "MCFlush", "keys": "deadlock = true"}, True),
    ],
    ids=str,
)
def test_deadlocks_are_checked_unless_the_model_says_otherwise_or_is_a_bundled_one(tmp_path, model, is_checked):
    """MCVirtualSynchrony was a model of an earlier release, and may be in a copy of that."""
    (tmp_path / "Between.tla").write_text("---- MODULE Between ----\nEXTENDS MCFlush\n====\n")
    locks(tmp_path, **model)
    (loaded,) = load_models(tmp_path)
    assert loaded.deadlock is is_checked


@pytest.mark.long
def test_the_names_are_those_of_the_modules_that_bundled_models_run():
    """They are found by their beginning, without reading the tables."""
    modules = {model.module.stem for model in load_models(spec_directory())}
    assert modules == names_of_bundled_models() & bundled_modules().keys()


@pytest.mark.long
@pytest.mark.java
def test_the_report_on_a_deadlock_says_how_to_allow_runs_that_end(vsync, tmp_path):
    """Following that advice works."""
    assert vsync("models", locks(tmp_path), "--cores", "1") == 1
    assert "Locks reaches a deadlock" in vsync.out
    assert "are meant to end, set CHECK_DEADLOCK FALSE in its configuration." in " ".join(vsync.out.split())
    assert vsync("models", locks(tmp_path, config="CHECK_DEADLOCK FALSE"), "--cores", "1") == 0
    assert "Deadlocks were not checked" not in vsync.out


@pytest.mark.long
@pytest.mark.java
def test_the_report_on_a_table_also_names_its_key(vsync, tmp_path):
    """A model with a base has no configuration to edit."""
    locks(tmp_path)
    assert vsync("models", "--spec-directory", tmp_path, "--cores", "1") == 1
    assert "or `deadlock = false` in its table" in " ".join(vsync.out.split())


@pytest.mark.long
@pytest.mark.java
def test_a_model_with_a_bundled_name_says_that_it_lacks_the_check(vsync, tmp_path):
    """Its author has not chosen that."""
    assert vsync("models", locks(tmp_path, name="MCFlush"), "--cores", "1") == 0
    assert "Deadlocks were not checked in MCFlush" in vsync.out


def test_the_exported_command_checks_what_vsync_does(vsync, tmp_path):
    """TLC's option -deadlock turns the check off."""
    assert vsync("models", locks(tmp_path), "--export", tmp_path / "on", "--json") == 0
    assert "-deadlock" not in vsync.json["commands"][0]
    assert vsync("models", locks(tmp_path, config="CHECK_DEADLOCK FALSE"), "--export", tmp_path / "off", "--json") == 0
    assert "-deadlock" in vsync.json["commands"][0]
