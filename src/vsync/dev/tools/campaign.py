"""The trials by name, and one run of one of them."""

from __future__ import annotations

import json
import logging
from collections import Counter
from collections.abc import Callable, Collection
from functools import partial
from typing import Final

from vsync.dev.tools import applications, live, steps, trials
from vsync.dev.tools.stage import cut_some
from vsync.engines.protocol import check_protocol_with_tlc
from vsync.examples.nodes import STEPS

TRIALS: Final[dict[str, Callable[[int], Counter[str]]]] = {
    "cohorts": trials.cohorts,
    "semaphores": trials.semaphores,
    "bank": trials.bank,
    "migration": trials.migration,
    "fab": applications.fab,
    "cohorts-cut": partial(trials.cohorts, strike=cut_some),
    "bank-cut": partial(trials.bank, strike=cut_some),
    "fab-cut": partial(applications.fab, strike=cut_some),
    **{f"twenty{step}": partial(applications.twenty, step) for step in STEPS},
}
LIVE: Final = {f"live{step}": partial(live.twenty, step) for step in STEPS}
"""Twenty questions on real processes."""


def tried(run: tuple[str, int]) -> tuple[str, int, Counter[str], str]:
    """The name and the seed of a run, what has happened in it, and what is wrong. So is any error that a node logs."""
    errors: list[str] = []

    def note(record: logging.LogRecord) -> bool:
        if record.levelno >= logging.ERROR or getattr(record, "event", "") == "an entry has failed":
            errors.append(record.getMessage())
        return False

    logging.getLogger("vsync").addFilter(note)
    try:
        return *run, (TRIALS | LIVE)[run[0]](run[1]), "".join(errors[:1])
    except Exception as error:
        return *run, Counter(), "".join(errors[:1]) or repr(error)
    finally:
        logging.getLogger("vsync").removeFilter(note)


def tried_with_steps(run: tuple[str, int]) -> tuple[str, int, Counter[str], str, set[str]]:
    """The same, and the different steps that the machines of the tools have taken."""
    with steps.recorded() as taken:
        return *tried(run), taken


def forbidden(taken: Collection[str]) -> list[str]:
    """Those of these steps that the specification does not allow."""
    verdicts = check_protocol_with_tlc([json.loads(step)] for step in taken)
    return [step for step, verdict in zip(taken, verdicts, strict=True) if not (verdict.accepted and verdict.steps)]
