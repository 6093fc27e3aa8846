"""What an operator sees of a queue: its jobs by state, and how many workers wait for one."""

from __future__ import annotations

from collections.abc import Iterator
from typing import Any, Final, cast

from vsync.tools.data.hosted import Hosted
from vsync.tools.data.listings import Position, Row
from vsync.tools.data.queue_data import JOB, TOKENS_PER_RETRY, Claim, QueueData, Stored
from vsync.tools.members.service_clock import Deadlines

STATES: Final = ("taken", "failed", "delayed", "waiting")
"""The states of jobs, in the order in which they are shown.

Waiting jobs come last, because they may be many, and the reason why they wait is found among the others.
"""


class QueueListing:
    """Lists the jobs of a queue for ``vsync inspect``.

    Waiting jobs are listed in the order in which workers will get them, and all other jobs by id.
    """

    def __init__(self, hosted: Hosted[QueueData]) -> None:
        self._hosted = hosted

    def counts(self) -> dict[str, int]:
        data = self._hosted.data
        taken = sum(claim.job is not None for claim in data.claims.values())
        jobs = {"waiting": len(data.ready), "delayed": len(data.delayed), "taken": taken, "failed": len(data.failed)}
        return jobs | {"idle_workers": len(data.claims) - taken}

    def rows(self, part: str, after: Position) -> Iterator[tuple[Position, Row]]:
        data = self._hosted.data
        if part == "waiting":
            for position in data.line_after(after):
                yield position, self._row(data.ready[position[-1]], part)
        elif part == "taken":
            claims: dict[int, Claim] = {claim.job.id: claim for claim in data.claims.values() if claim.job}
            for id in sorted(id for id in claims if (id,) > after):
                yield (id,), self._row(cast(Stored, claims[id].job), part) | {"session": claims[id].owner}
        elif part == "delayed":
            for id in _ids_after(data.delayed, after):
                delayed = data.delayed[id]
                left = cast(Deadlines, data.lifetimes).seconds_left(f"{JOB}{id}", delayed.job.place) or 0
                yield (id,), self._row(delayed.job, part, delayed.error) | {"delay": round(max(left, 0), 1)}
        elif part == "failed":
            for id in _ids_after(data.failed, after):
                yield (id,), self._row(data.failed[id], part, data.failed[id].error)

    def _row(self, job: Stored, state: str, error: str = "") -> Row:
        times_given_back = self._hosted.data.uncounted.get(job.id, 0) % TOKENS_PER_RETRY
        return job_row(job, state, error) | {"interruptions": times_given_back}


def job_row(job: Stored, state: str, error: str = "") -> Row:
    """Return the row that ``vsync inspect`` shows for a job, with the fields that are common to all states."""
    return {
        "id": job.id,
        "state": state,
        "attempts": job.attempts,
        "attempts_max": job.attempts_max or None,
        "interruptions": None,
        "priority": job.priority,
        "key": job.key or None,
        "error": error or None,
        "delay": None,
        "value": job.body,
    }


def _ids_after(sorted_jobs: Any, after: Position) -> Iterator[int]:
    ids: Iterator[int] = sorted_jobs.irange(after[0] + 1 if after else None)
    return ids
