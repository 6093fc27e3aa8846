"""Counterexamples of TLC: described state by state, and written as traces.

Each state is described by the action that led to it, with its arguments, and by what changed.
`vsync.modelcheck.tlc.steps` finds the actions, and `vsync.modelcheck.tla.changes` describes the changes.
"""

from collections.abc import Iterator, Sequence
from pathlib import Path
from typing import Any

import attrs

from vsync.errors import InputError
from vsync.modelcheck.catalog.running import ModelResult
from vsync.modelcheck.tla.behaviours import Behaviour, write_trace
from vsync.modelcheck.tla.changes import describe_changes, describe_initial
from vsync.modelcheck.tla.values import read_state
from vsync.modelcheck.tlc.steps import steps_taken

FIRST = "at first"
"""Stands in place of an action for the first state."""


@attrs.frozen(kw_only=True)
class Step:
    """One state of a counterexample: the action that led to it, and a phrase for each change."""

    state: int
    action: str
    changes: tuple[str, ...]


def found(result: ModelResult) -> bool:
    """Whether TLC found a counterexample in the model."""
    return result.tlc is not None and bool(result.tlc.counterexample)


def described_steps(result: ModelResult, *, library: Sequence[Path] = ()) -> tuple[Step, ...]:
    """Returns the counterexample of a model, state by state.

    `library` names directories of modules, as for `run_models`. Raises InputError for a state that cannot be read.
    """
    assert result.tlc is not None, "only a finished run has a counterexample"
    states = [read_state(state.text) for state in result.tlc.counterexample]
    library = result.model.sources.search_path(library)
    actions = steps_taken(result.model.module, result.model.config, result.tlc.counterexample, library=library)
    first = Step(state=1, action=FIRST, changes=tuple(describe_initial(states[0])))
    return (first, *_steps(states, actions), *_loop_step(result.tlc.loops_to, len(states)))


def write_counterexample(result: ModelResult, directory: Path, *, library: Sequence[Path] = ()) -> tuple[Path, ...]:
    """Writes the counterexample of a model into a directory, and returns the paths of the files.

    The `.txt` file describes it state by state. The `.jsonl` file is a trace of the processes' events for `vsync show`;
    it is left out if the model has no histories. Raises InputError if the directory cannot be written.
    """
    assert result.tlc is not None, "only a finished run has a counterexample"
    description = directory / f"{result.model.name}.txt"
    states = tuple(read_state(state.text) for state in result.tlc.counterexample)
    behaviour = Behaviour(variables=tuple(states[0]), states=states)
    steps = described_steps(result, library=library)
    try:
        directory.mkdir(parents=True, exist_ok=True)
        description.write_text("".join(_written(result, steps)), encoding="utf-8")
        if not behaviour.has_histories:
            return (description,)
        trace = description.with_suffix(".jsonl")
        write_trace(behaviour, trace, source=f"TLC, {result.model.name}, {result.tlc.violated}")
    except OSError as error:
        raise InputError(f"cannot write counterexamples into {directory} ({error}): name another directory") from error
    return (description, trace)


def _steps(states: Sequence[dict[str, Any]], actions: Sequence[str]) -> Iterator[Step]:
    for place, action in enumerate(actions, 1):
        changes = describe_changes(states[place - 1], states[place])
        yield Step(state=place + 1, action=action, changes=tuple(changes) or ("nothing changes",))


def _loop_step(loops_to: int | None, states: int) -> Iterator[Step]:
    """Yields the last step of an infinite counterexample: how it continues forever."""
    if loops_to is not None:
        how = "nothing happens any more" if loops_to == states else f"the same again from state {loops_to} on"
        yield Step(state=states + 1, action="for ever", changes=(how,))


def _written(result: ModelResult, steps: Sequence[Step]) -> Iterator[str]:
    assert result.tlc is not None, "only a finished run has a counterexample"
    yield f"{result.model.name} violates {result.tlc.violated}: {result.model.note}\n"
    for step in steps:
        yield f"\n{step.state}  {step.action}\n" + "".join(f"     {change}\n" for change in step.changes)
