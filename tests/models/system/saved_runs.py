"""Repeats a failing run of the system's model under its oracles, for `vsync replay`.

Most rules are broken by a move, so making the moves again shows that. Others are checked when the system has settled,
or by an experiment, which the header of the trace then names. Neither needs Hypothesis, or the rules of the model.
"""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from random import Random
from typing import Any

from models.search.broken import Broken
from models.system.environment import Environment
from models.system.experiments import BY_NAME, conduct
from models.system.recording import CHECKS_VERSION, Experiment
from vsync.errors import InputError
from vsync.sim.environment.moves import Move
from vsync.sim.replaying.replay import MODEL_CHECKS, describe_error
from vsync.types import Address


def repeat(configuration: Mapping[str, Any], made: Sequence[tuple[int, Move]]) -> tuple[str, bool]:
    """Return why a run fails now, if it does, and whether all its checks were made.

    Up to 0.6.0, a header does not say whether the run has ended in an experiment.
    """
    rests, experiment = _checks_in(configuration[MODEL_CHECKS]) if MODEL_CHECKS in configuration else ([], None)
    environment = Environment(configuration, Random(0), only=None)
    try:
        environment.repeat(made[: experiment.after] if experiment else made, rests)
        if environment.settle() and experiment:
            conduct(environment, experiment)
    except Exception as error:
        return described(error), True
    return "", MODEL_CHECKS in configuration


def described(error: Exception) -> str:
    """Return the failure of a run in one line."""
    return str(error) if isinstance(error, Broken) else describe_error(error)


def _checks_in(checks: Any) -> tuple[list[int], Experiment | None]:
    if isinstance(checks, dict) and checks.get("version") == CHECKS_VERSION and isinstance(checks.get("rests"), list):
        match checks.get("experiment"):
            case None:
                return checks["rests"], None
            case [str(name), str(member), str(group), int(seed), int(after)] if name in BY_NAME:
                p, g = Address.parse(member), Address.parse(group)
                return checks["rests"], Experiment(name=name, member=p, group=g, seed=seed, after=after)
    raise InputError(f'cannot read "{MODEL_CHECKS}" in the header: replay the run with the vsync that has saved it')
