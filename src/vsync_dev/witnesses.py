"""Shows that a model reaches the premises of its guarantees, without checking it again.

One state is proof enough, and TLC's breadth-first search comes to it late. So this module walks at random through the
states that TLC would visit, with TLC's evaluator. A model with random runs or a VIEW does not visit all states, so TLC
itself runs it, without its properties, until it has reported each premise.
"""

import contextlib
import random
from collections.abc import Iterator, Sequence
from pathlib import Path

import attrs
import jpype

from vsync.errors import EngineError
from vsync.modelcheck.catalog.bases import GeneratedConfig
from vsync.modelcheck.catalog.models import Model
from vsync.modelcheck.tlc.reached import FIRST_REGISTER, Premise, reached_in
from vsync.modelcheck.tlc.tlc import TlcRun, TlcVerdict, scratch_for, search
from vsync_dev.mutants.by_rule.in_process import EvaluationError, InProcessEvaluator, State, in_tlc_thread

_STEPS_MAX = 400


def without_witness(model: Model, library: Sequence[Path], states_max: int) -> list[Premise]:
    """Returns the premises that a model claims, and that were not found. Raises EngineError if TLC fails.

    A walk gives up after `states_max` states in a row without a new witness.
    """
    content = model.configuration
    sections = {name: each for name, each in content.sections.items() if name not in ("INVARIANTS", "PROPERTIES")}
    is_walked = not model.random and "VIEW" not in sections
    run = TlcRun(
        module=model.module.absolute(),
        config=GeneratedConfig(name=model.name, text=attrs.evolve(content, sections=sections).text()).path(),
        options=("-deadlock", *(model.random.options if model.random else ())),
        heap_mb=model.heap_mb,
        library=model.sources.search_path(library),
        brief=True,
        reaches=model.reaches,  # their text takes part in the order of strings, and so in each CHOOSE
        premises=model.claimed,
    )
    missing = list(model.claimed)
    if is_walked:
        with scratch_for(run) as scratch:
            in_tlc_thread(lambda: _walk(model, run, scratch, missing, states_max))
    else:
        _replay(model, run, missing)
    return missing


class _AllReached(Exception):
    """Ends a run of TLC."""


def _replay(model: Model, run: TlcRun, missing: list[Premise]) -> None:
    """Removes from `missing` what TLC's own run reaches."""

    def read(text: str) -> None:
        reached = set(reached_in(text.splitlines()))
        missing[:] = [each for each in missing if each.label not in reached]
        if not missing:
            raise _AllReached

    with contextlib.suppress(_AllReached):
        if (result := search(run, 1, read)).verdict is not TlcVerdict.HOLDS:
            raise EngineError(f"TLC cannot evaluate the premises of {model.name}: {result.message}")


def _walk(model: Model, run: TlcRun, scratch: Path, missing: list[Premise], states_max: int) -> None:
    """Removes from `missing` what random walks reach. The watching module sets a register for each formula."""
    thread, truth = jpype.JClass("java.lang.Thread").currentThread(), jpype.JClass("tlc2.value.impl.BoolValue")
    registers = {each: number for number, each in enumerate(run.premises, FIRST_REGISTER + len(run.reaches))}
    watcher = attrs.evolve(model, module=scratch / f"{run.root}.tla", config=scratch / "model.cfg")
    walker = _Walker(watcher, (scratch, run.module.parent, *run.library), ())
    for number in range(FIRST_REGISTER, FIRST_REGISTER + len(run.reaches) + len(registers)):
        thread.setLocalValue(number, truth.ValFalse if number in registers.values() else truth.ValTrue)
    left = states_max
    try:
        for _ in walker.visit():
            before = len(missing)
            missing[:] = [each for each in missing if not thread.getLocalValue(registers[each]).val]
            left = states_max if len(missing) < before else left - 1
            if not (missing and left):
                return
    except (EvaluationError, jpype.JException) as error:
        raise EngineError(f"TLC cannot evaluate the premises of {model.name}: {error}") from None


class _Walker(InProcessEvaluator):
    """Visits the states of a model in long walks."""

    def visit(self) -> Iterator[None]:
        """Evaluates the invariants in one new state after another, until there is none.

        A walk starts at a visited state, and has its own weights for the actions. With equal weights, a crash that is
        always possible would nearly always come before the first delivery.
        """
        chance = random.Random(0)
        seen = self.initial()
        unfinished = list(seen.values())
        yield from map(self._watch, seen.values())
        while unfinished:
            weights = [chance.random() ** 5 for _ in self.actions]
            place = int(len(unfinished) * chance.random() ** 4)
            for _ in range(_STEPS_MAX):
                times = [chance.expovariate(weight) for weight in weights]
                for action in sorted(self.actions, key=times.__getitem__):
                    after = self.successors(unfinished[place], action, None)
                    if new := [each for each in after.items() if each[0] not in seen]:
                        break
                else:
                    del unfinished[place]
                    break
                fingerprint, successor = chance.choice(new)
                seen[fingerprint], place = successor, len(unfinished)
                unfinished.append(successor)
                self._watch(successor)
                yield
        yield  # the last steps have been watched since

    def _watch(self, state: State) -> None:
        for _, formula in self._invariants:
            self._tool.isValid(formula, state)
