"""Ten bad traces, each violating a different guarantee: examples for `vsync explain`.

Five are small traces of `traces/bad`. The others are runs of mutants with over a thousand events each, with crashes,
joins, leaves and a wrong suspicion. These runs are not stored, but made from a mutant and a seed.

Spec: VSProperties.
"""

from __future__ import annotations

from collections.abc import Iterator
from pathlib import Path
from tempfile import TemporaryDirectory
from typing import Final

from attrs import frozen

from vsync.check.checker import check_events
from vsync.check.guarantees.properties import Violation
from vsync.errors import InputError
from vsync.files.locate import traces_directory
from vsync.jobs.runner import first_failure
from vsync.sim.campaign import written_run
from vsync.sim.configuration import Configuration
from vsync.sim.mutants import abcast, cbcast_lists, groups  # noqa: F401 (they register their mutants)
from vsync.sim.mutants.planting import MUTANTS
from vsync.traces.record import Record, record_of

SMALL: Final[dict[str, str]] = {
    "SameViewDelivery": "same_view_delivery/joiner_is_given_an_old_message",
    "CleanFailure": "clean_failure/heard_from_after_its_exclusion",
    "ReliableCausal": "reliable_causal/answer_without_the_question",
    "StrongTotalOrder": "strong_total_order/crashed_in_another_order",
    "GBCASTOrder": "gbcast_order/cbcast_before_and_after",
}
"""For each guarantee, a trace of `traces/bad` that breaks it."""

LONG: Final[dict[str, tuple[str, int]]] = {
    "Causal": ("waits_for_no_predecessor", 1),
    "VirtualSynchrony": ("views_come_late", 2),
    "WeakTotalOrder": ("orders_by_the_first_proposal", 3),
    "SafeIndication": ("waits_for_no_predecessor", 3),
    "ReliableTotalOrder": ("waits_for_no_predecessor", 5),
}
"""For each guarantee, a mutant that breaks it and the seed with which the search begins."""

CONFIGURATION: Final = Configuration(
    sites=5,
    processes=6,
    groups=2,
    multicasts=160,
    abcasts=80,
    uniform=30,
    gbcasts=5,
    configurations=0,
    joins=2,
    storm_ms=6000,
    with_state=60,
)
EVENTS_MIN: Final = 1000
SEEDS: Final = 300
"""How many seeds are tried at most."""


@frozen(kw_only=True)
class Example:
    """A bad trace: its name, its events, and the violation to explain."""

    name: str
    record: Record
    violation: Violation


def examples() -> Iterator[Example]:
    """Yields the ten examples, the small ones first."""
    for guarantee, name in SMALL.items():
        _, record = record_of(traces_directory() / "bad" / f"{name}.jsonl")
        yield Example(name=f"traces/bad/{name}.jsonl", record=record, violation=_violations(record, guarantee)[0])
    for guarantee in LONG:
        yield long_example(guarantee)


def long_example(guarantee: str) -> Example:
    """Returns a long run of a mutant that breaks this guarantee. Raises InputError if no seed gives one."""
    mutant, first = LONG[guarantee]

    def violating_run(seed: int) -> Example | None:
        with TemporaryDirectory() as directory, MUTANTS[mutant].applied():
            written_run(CONFIGURATION, seed, Path(directory) / "run.jsonl", recording=False)
            _, record = record_of(Path(directory) / "run.jsonl")
        if len(record.events) <= EVENTS_MIN or not (violations := _violations(record, guarantee)):
            return None
        name = f"{len(record.events)} events of a run with the mutant {mutant}, seed {seed}"
        return Example(name=name, record=record, violation=violations[-1])

    _, example = first_failure(violating_run, range(first, first + SEEDS)) or (None, None)
    if example is None:
        raise InputError(f"none of {SEEDS} runs of {mutant} violates {guarantee}: choose another mutant in {__name__}")
    return example


def _violations(record: Record, guarantee: str) -> list[Violation]:
    return [each for each in check_events(record.events).violations if each.guarantee == guarantee]
