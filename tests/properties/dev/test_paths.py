"""The code follows paths through TLC's state graph of the specification, and is compared in each state.

These tests run a few paths of each model, and all models in the long tier; `vsync dev paths` runs all paths.

Spec: Paths*.
"""

from __future__ import annotations

import re
from functools import cache
from pathlib import Path

import pytest

from support import effort
from support.mutants import MUTANTS
from vsync.errors import EngineError, InputError
from vsync.files.locate import module_folders, spec_file
from vsync.modelcheck.tla.values import Function, as_text, function, read_value, record
from vsync.modelcheck.tlc.tlc import TlcVerdict, run_tlc
from vsync.protocols.flush import FlushMachine
from vsync_dev.paths.conformance import Schedules, first_difference, killed_by, mutants_of, schedules_of
from vsync_dev.paths.graph import State, Step, Walk, cover, read_graph
from vsync_dev.paths.harness import Harness
from vsync_dev.paths.lists import held_once
from vsync_dev.paths.models import MODELS, PathModel

IN_GATE = ("PathsSiteViewsJoin", "PathsAbcastUniform")
FEW = 60

DUMP = r"""
1 [label="/\\ x = 0\n/\\ step = <<\"Init\">>",style = filled]
1 -> 2 [label="",color="black"];
2 [label="/\\ x = 1\n/\\ step = <<\"Up\", p1>>"];
1 -> 3 [label="",color="black"];
3 [label="/\\ x = 1\n/\\ step = <<\"Set\", p1, 1>>"];
2 -> 4 [label="",color="black"];
3 -> 4 [label="",color="black"];
4 [label="/\\ x = 0\n/\\ step = <<\"Down\", p1>>"];
4 -> 2 [label="",color="black"];
4 -> 3 [label="",color="black"];
"""


@cache
def few(name: str) -> Schedules:
    """Some paths of a model, from all parts of the list."""
    return schedules_of(MODELS[name], FEW)


@pytest.mark.java
@pytest.mark.parametrize("name", effort.sample(MODELS, *IN_GATE))
def test_the_machines_follow_the_paths_of_the_specification(name: str) -> None:
    """In every state of a path, the variables and the possible steps are those of the specification."""
    schedules = few(name)
    assert len(schedules.walks) >= min(FEW, schedules.all) > 10
    assert first_difference(schedules) is None


def size_of_base_model(model: PathModel, folder: Path, states_max: int) -> tuple[int, int]:
    """How many states and transitions the model has with the specification's own `Next`, up to a limit."""
    module, configuration, dump = folder / "Base.tla", folder / "Base.cfg", folder / "base.dot"
    base = f'BaseNext == Next /\\ UNCHANGED step\nSmall == TLCGet("distinct") <= {states_max}'
    module.write_text(f"---- MODULE Base ----\nEXTENDS {model.module}, TLC\n{base}\n====\n")
    constants = spec_file(f"{model.name}.cfg").read_text().partition("SPECIFICATION")[0]
    configuration.write_text(f"{constants}INIT PathsInit\nNEXT BaseNext\nCONSTRAINT Small\n")
    result = run_tlc(module, configuration, library=module_folders(), options=("-dump", "dot", str(dump)), brief=True)
    assert result.verdict is TlcVerdict.HOLDS, result.message
    edges = set(re.findall(r"^(-?\d+) -> (-?\d+)", dump.read_text(), re.MULTILINE))
    return result.distinct, sum(before != after for before, after in edges)


@pytest.mark.java
@pytest.mark.parametrize("name", effort.sample(MODELS, IN_GATE[0]))
def test_the_paths_leave_out_no_action(name: str, tmp_path: Path) -> None:
    """The modules in spec/checks/paths list the actions one by one. If this fails, add the new one there."""
    graph = few(name).graph
    states, transitions = size_of_base_model(MODELS[name], tmp_path, states_max=2 * len(graph.states))
    assert len(graph.states) == states
    assert sum(len({*steps.values()} - {state}) for state, steps in enumerate(graph.steps)) == transitions


@pytest.mark.java
@pytest.mark.parametrize(
    ("mutant", "model", "specified", "implemented"),
    [
        ("installs_after_flush", "PathsFlushSmall", "no more", "also Advance("),
        pytest.param("ends_an_epoch_early", "PathsGbcast", "no more", "also End(", marks=pytest.mark.long),
        ("forgets_views_that_others_lack", "PathsSiteViewsJoin", "also Install(", "also Install and Forget("),
    ],
)
def test_a_mutant_is_found_by_what_it_offers(mutant: str, model: str, specified: str, implemented: str) -> None:
    """A mutant that would act too early is found by its possible steps, before it takes one."""
    found = killed_by(MUTANTS[mutant], [few(model)])
    assert found is not None
    assert found.difference.variable == "the steps that can be taken"
    assert found.difference.specified.startswith(specified)
    assert found.difference.implemented.startswith(implemented)


@pytest.mark.java
def test_a_difference_names_the_step_the_variable_and_both_values(monkeypatch: pytest.MonkeyPatch) -> None:
    """If a mutant forgets that it has confirmed a view, the report names the variable `readies` and the process."""
    confirm = FlushMachine.confirm

    def forgetful(self: FlushMachine, k: int) -> list[object]:
        effects = confirm(self, k)
        self.readies.discard((self.who, k))
        return list(effects)

    monkeypatch.setattr(FlushMachine, "confirm", forgetful)
    found = first_difference(few("PathsFlushSmall"))
    assert found is not None
    name, process, *_ = found.difference.step
    assert name == "Confirm"
    assert found.difference.variable == f"readies[{process}]"
    assert f"<<{process}, 2>>" in found.difference.specified
    assert f"<<{process}, 2>>" not in found.difference.implemented
    assert f"step {found.difference.number}, Confirm({process}, 2): readies[{process}]: specification" in str(found)


def test_mutants_are_those_of_the_machines() -> None:
    """A mutant is tried on the models of the module that it changes."""
    breaks = {name: {m.checks for m in models} for name, (_, models) in mutants_of(MODELS.values()).items()}
    assert breaks["skips_views"] == {"Flush", "CbcastLists", "Abcast", "Gbcast"}
    assert breaks["joiners_come_first"] == breaks["withholds_reports"] == {"SiteViews"}
    assert breaks["orders_by_the_first_proposal"] == {"Abcast", "Gbcast"}
    assert breaks["ends_an_epoch_early"] == {"Gbcast"}
    assert "delivers_before_the_causes" not in breaks


def test_walks_cover_every_step(tmp_path: Path) -> None:
    """The paths take each step of the graph at least once, and equal states are merged."""
    dump = tmp_path / "graph.dot"
    dump.write_text(DUMP)
    graph = read_graph(dump)
    assert graph.states == ({"x": 0}, {"x": 1})
    assert graph.steps == ({("Up", "p1"): 1, ("Set", "p1", 1): 1}, {("Down", "p1"): 0})
    taken = {step for walk in cover(graph) for step, _ in walk.steps}
    assert taken == {("Up", "p1"), ("Set", "p1", 1), ("Down", "p1")}


class Switch(Harness):
    """The machine of the graph above without its second Up; it counts the comparisons."""

    decisions = frozenset()
    compared = 0

    def __init__(self) -> None:
        self.x = self.ups = 0

    def take(self, step: Step) -> None:
        self.ups += step[0] == "Up"
        self.x = self.ups if step[0] == "Up" else 0

    def offered(self) -> set[Step]:
        return set()

    def state(self) -> State:
        Switch.compared += 1
        return {"x": self.x}


def test_a_common_prefix_is_compared_once(tmp_path: Path) -> None:
    """A common prefix of paths is compared once; a difference after it is reported as a step of the whole path."""
    dump = tmp_path / "graph.dot"
    dump.write_text(DUMP)
    up, down = (("Up", "p1"), 1), (("Down", "p1"), 0)
    walks = (Walk(start=0, steps=(up, down)), Walk(start=0, steps=(up, down, up)))
    model = PathModel(name="Switch", module="", checks="", note="", machine=Switch, harness=Switch)
    found = first_difference(Schedules(model=model, graph=read_graph(dump), walks=walks, all=2))
    assert str(found) == "schedule 2 of Switch, step 3, Up(p1): x: specification 1, implementation 2"
    assert Switch.compared == 4


ANOTHER_UP = r"""1 -> 5 [label="",color="black"];
5 [label="/\\ x = 2\n/\\ step = <<\"Up\", p1>>"];
4 -> 2 [label"""


@pytest.mark.parametrize(
    ("text", "instead"),
    [("4 [label", "5 [label"), (",style = filled", ""), ("4 -> 2 [label", ANOTHER_UP), ("step =", "steps =")],
    ids=["a state is missing", "no initial state", "one step to two states", "no step"],
)
def test_a_dump_that_is_no_graph_is_refused(tmp_path: Path, text: str, instead: str) -> None:
    """An incomplete graph, or one with ambiguous steps, is refused."""
    dump = tmp_path / "graph.dot"
    dump.write_text(DUMP.replace(text, instead))
    with pytest.raises(EngineError):
        read_graph(dump)


def test_values_are_read_as_tlc_writes_them() -> None:
    """TLC's sequences, sets, records and functions are read correctly, also empty ones."""
    text = '( p1 :> {<<p2, 1>>} @@\n  p2 :> [type |-> "data", view |-> -1, late |-> FALSE] )'
    value = read_value(text)
    assert value == Function({"p1": frozenset({("p2", 1)}), "p2": record(type="data", view=-1, late=False)}.items())
    assert read_value("<<>>") == ()
    assert record(a=1) != frozenset({("a", 1)})
    assert as_text(read_value("{2, 1}")) == "{1, 2}"
    with pytest.raises(InputError):
        read_value("<<1, 2")
    with pytest.raises(InputError):
        read_value("1 2")


def test_what_is_held_with_its_number_and_without_it_is_held_once() -> None:
    """If a message is held with and without its number, only the one with the number is compared."""

    def message(n: int, number: int) -> Function:
        return record(id=("p1", n), time=record(kind="abcast", number=number))

    both, other = frozenset({message(1, 0), message(1, 4)}), message(2, 0)
    assert held_once(function({"p1": both | {other}})) == function({"p1": frozenset({message(1, 4), other})})
    named = frozenset({record(id=("p1", 1), number=0), record(id=("p1", 1), number=4)})
    assert held_once((named, 1)) == (named, 1)
