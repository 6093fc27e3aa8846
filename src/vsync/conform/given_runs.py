"""Makes runs whose moves are given: a user's scenario, a saved failure, or the fixed runs of a test."""

from __future__ import annotations

import os
import warnings
from collections.abc import Sequence
from typing import Final

import msgspec

from vsync.conform.levels import Settings
from vsync.conform.moves import SEED_MAX, Scenario, ineffective_arguments, unknown_nodes, why_impossible
from vsync.conform.processes import Processes
from vsync.conform.repeatability import repeated
from vsync.conform.results import RunResult, play
from vsync.errors import InputError

REPLAYS_MAX: Final = 20
"""How often a saved failure is replayed at most, if its program is not deterministic."""
OTHER_SEEDS: Final = 50
"""How many other seeds are tried if a saved failure does not recur with its own seed.

So many are needed because a failure may depend on which of five nodes win two elections.
"""
FEW_SEEDS: Final = 5
"""How many other seeds are enough if none of them changes the run, or if the runs are in real time."""


class NotStarted(InputError):
    """The program did not answer its first `init`, so nothing could be tested."""


def run_scenario(command: Sequence[str | os.PathLike[str]], settings: Settings, scenario: Scenario) -> RunResult:
    """Make one run of a program in new processes, and check it. This does not need Hypothesis.

    Args:
        command: The program and its arguments.
        settings: The level, and what else is to be tested.
        scenario: The moves, from `vsync.conform.moves`.

    Returns:
        The run; see `RunResult.failure`. A move that does not apply, such as a multicast of a
        crashed node, a crash or an `Until` whose step never comes, or a fault that meets no packet, is listed in
        `RunResult.skipped`, with a warning.

    Raises:
        InputError: If the settings or the program's features rule out a move, or the program does not start.
    """
    settings.refuse_absent_faults()
    try:
        scenario = msgspec.convert(msgspec.to_builtins(scenario), Scenario)
    except (msgspec.ValidationError, TypeError) as error:
        raise InputError(f"the scenario is not valid: {error}") from None
    if unknown := unknown_nodes(scenario):
        raise InputError(
            f"the scenario names the node {unknown[0]!r}, which does not exist: its initial nodes are n1 to "
            f"n{scenario.nodes}"
        )
    for sentence in dict.fromkeys(ineffective_arguments(scenario, settings)):
        warnings.warn(sentence, stacklevel=2)
    result = replayed(command, settings, scenario)
    for move in result.skipped:
        if reason := why_impossible(move, settings, result.features):
            raise InputError(f"the move {move!r} cannot be made: {reason}")
    if result.skipped:
        names = ", ".join(map(repr, result.skipped))
        warnings.warn(f"these moves did not apply or met no step or packet, and were skipped: {names}", stacklevel=2)
    return result


def replayed(
    command: Sequence[str | os.PathLike[str]],
    settings: Settings,
    scenario: Scenario,
    *,
    tests_reset: bool = False,
    tries: int = 1,
) -> RunResult:
    """Play a recorded scenario against new processes of the program ``command``, and return the run.

    A move that is impossible when its turn comes is skipped, just as in the recorded run. The scenario is played up to
    ``tries`` times, and the first run that fails is returned.

    If all runs pass and ``tests_reset`` is true, the scenario is also repeated without restarting the processes. This
    reveals state that the program's `reset` fails to clear. It is done only in virtual time, and only for a program
    that declares the feature `reset`.
    """
    with Processes(words_of(command), settings.memory_mib) as nodes:
        for _ in range(tries):
            nodes.end_run(keep=False)
            if (run := first_run(nodes, settings, scenario)).failure:
                return run
        if tests_reset and "reset" in run.features and not settings.real_time:
            return repeated(nodes, run, lambda: False).failed or run
        return run


def with_other_seeds(command: Sequence[str], passed: RunResult) -> tuple[RunResult | None, int]:
    """Replay the moves of a passed run with other seeds, to see whether one of the seeds makes it fail.

    Return the first run that fails, or None, and the number of runs that were made.
    """
    settings, outputs = passed.settings, [step.outputs for step in passed.steps]
    seed_matters = False
    with Processes(words_of(command), settings.memory_mib) as nodes:
        for count in range(1, OTHER_SEEDS + 1):
            seed = (passed.scenario.seed + count) % (SEED_MAX + 1)
            run = first_run(nodes, settings, msgspec.structs.replace(passed.scenario, seed=seed))
            if run.failure:
                return run, count
            seed_matters |= [step.outputs for step in run.steps] != outputs
            if count == FEW_SEEDS and (settings.real_time or not seed_matters):
                break
    return None, count


def words_of(command: Sequence[str | os.PathLike[str]]) -> list[str]:
    """Return the program and its arguments as a list of strings.

    Raises InputError if ``command`` is empty, or is a single string or path instead of a sequence.
    """
    if isinstance(command, str | os.PathLike) or not command:
        raise InputError('give the program as a list of words, such as ["python", "node.py"]')
    return [os.fspath(word) for word in command]


def first_run(nodes: Processes, settings: Settings, scenario: Scenario) -> RunResult:
    """Play a scenario and return the run.

    Raises NotStarted if the program breaks the protocol in its very first step.
    """
    result = play(nodes, settings, scenario)
    if result.failure and result.failure.kind == "protocol" and len(result.steps) == 1:
        raise NotStarted("\n".join([f"the program did not start: {result.failure.sentence}.", *result.failure.details]))
    return result
