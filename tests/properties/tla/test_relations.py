"""On random relations, the evaluator's steps, offers and counts are plain TLC's, or it refuses with the cause."""

import itertools
import random

import pytest

from support import effort
from support.one_jvm import one_jvm
from support.random_relations import ACTIONS, Relation, edges_of, write_module
from vsync.errors import InputError
from vsync.tla import Specification
from vsync.tla.coverage import Coverage
from vsync.tla.specification import Run
from vsync.tla.values import named

pytestmark = [pytest.mark.java, pytest.mark.filterwarnings("ignore:TLC warns. The variable . was changed")]

BATCH = 40
STARTS = list(itertools.product(range(3), repeat=2))


@pytest.mark.parametrize("batch", effort.seeds(1, 10))
def test_steps_offers_and_counts_are_those_of_plain_tlc(batch, tmp_path):
    relations = [Relation(seed) for seed in range(batch * BATCH, (batch + 1) * BATCH)]
    edges = edges_of(relations, tmp_path)
    assert sum(map(len, edges.values())) > 10 * BATCH
    with one_jvm(tmp_path / "Subject.tla"):
        for relation in relations:
            chance = random.Random(relation.name)
            own = {start: edges[relation.name, *start] for start in STARTS}
            specification = specification_of(relation, tmp_path, from_instance=chance.random() < 0.25)
            try:
                for start in chance.sample(STARTS, 2):
                    check_steps(specification, relation, start, own[start], chance)
                check_counts(specification, relation, own)
            except Exception as error:
                error.add_note(relation.text)
                raise


def specification_of(relation, folder, *, from_instance):
    formula = f"Spec == Init /\\ [][{relation.name}]_<<x, y, last>>"
    path = write_module(folder, "Subject", f"{relation.text}\n{formula}", ", Leaves")
    if from_instance:
        path = write_module(folder, "Outer", "VARIABLES x, y, last\nINSTANCE Subject")
    path.with_suffix(".cfg").write_text("SPECIFICATION Spec" if from_instance else f"INIT Init NEXT {relation.name}")
    return Specification(path)


def begin(specification, start):
    return specification.start({"x": start[0], "y": start[1]})


def states_after(specification, start, action, arguments):
    run = Run(specification._running(), named({"x": start[0], "y": start[1]}), explains=False)
    try:
        run.step(action, arguments)
    except AssertionError:
        return ()
    return run._states


def check_steps(specification, relation, start, edges, chance):
    """An action has exactly the edges that bear its name, with or without its instance, and its arguments."""
    states = states_after(specification, start, relation.name, {})
    assert len(states) == len(edges)
    state_of = {}
    for edge in edges:
        [state_of[edge]] = specification._running().stepper().matching(states, named(edge.variables))

    used = set(relation.leaves.values()) - {""}
    for action in sorted(used | {each.rpartition("!")[2] for each in used}):
        meant = {each for each in used if action in (each, each.rpartition("!")[2])}
        if meant & relation.hidden:
            with pytest.raises(InputError, match="in a part that cannot be taken apart"):
                states_after(specification, start, action, {})
            continue
        own = [edge for edge in edges if edge.action in meant]
        p, m = chance.choice([*sorted((edge.p, edge.m) for edge in own), (chance.randrange(3), chance.randrange(3))])
        for arguments in {}, {"p": p}, {"m": m}, {"p": p, "m": m}:
            fitting = [edge for edge in own if arguments.items() <= edge._asdict().items()]
            assert set(states_after(specification, start, action, arguments)) == {state_of[edge] for edge in fitting}
            offers = {tuple((name, getattr(edge, name)) for name in arguments) for edge in own}
            assert begin(specification, start)._offers(action, tuple(arguments)) == tuple(sorted(offers))


def check_counts(specification, relation, edges):
    """A test that takes every leaf lacks nothing. One that leaves out an action or an alternative does not pass."""
    examples = {edge.at: (start, edge) for start in STARTS for edge in sorted(edges[start]) if edge.at}
    runs = {}
    for at, (start, edge) in examples.items():
        runs[at] = begin(specification, start)
        runs[at].step(relation.name, {}, edge.variables)
        counted = {name for lineage in runs[at]._counts for name in lineage}
        assert {each for each in counted if each in ACTIONS} <= {edge.action}

    def missing(places, untested=()):
        coverage = Coverage()
        for at in places:
            coverage.add(runs[at], (), ())
        return coverage.result(specification, untested)[1]

    assert missing([], untested=missing([])) == []
    if not relation.is_flat:
        return
    if runs.keys() == relation.leaves.keys():
        assert missing(runs) == []
    for at, action in relation.leaves.items():
        others = [each for each in runs if each != at and not (action and relation.leaves[each] == action)]
        assert missing(others), f"nothing has taken {action or at}"
