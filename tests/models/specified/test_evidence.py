"""The table of evidence counts exactly the machines of this folder."""

import importlib
from pathlib import Path

from vsync.files.locate import spec_directory
from vsync.tla.source import read_source
from vsync_dev.evidence import Evidence

FILES = [importlib.import_module(f"models.specified.{each.stem}") for each in Path(__file__).parent.glob("test_*.py")]
MACHINES = {name: each for file in FILES for name, each in vars(file).items() if name.startswith("Driven")}


def test_a_machine_that_the_table_names_uses_the_module_and_must_take_the_actions():
    behaviours = [each for each in Evidence(spec_directory()).behaviours if each.machine]
    assert {each.machine for each in behaviours} == MACHINES.keys()
    for behaviour in behaviours:
        machine = MACHINES[behaviour.machine]
        given = machine.specification
        source, *_ = read_source(given._module, given._config, given._constants)
        assert behaviour.module in source.modules
        assert {*machine.untested, *given._unrecorded}.isdisjoint(behaviour.actions)


def test_each_behaviour_is_compared_with_its_code_unless_it_only_composes_others():
    assert [name for name, _, _, _, traces, _ in Evidence(spec_directory()).overview() if traces == "no"] == []
