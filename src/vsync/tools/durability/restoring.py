"""Builds the data directory for a node of a new cluster, from backups or from the directories of an old cluster.

The new directory has the most advanced copy of each service, and the greatest value of each watermark. It has no votes
and no addresses, so any node may use it. Its logs name no members, so a service waits for all its nodes, and then
restarts from the best of their logs, in a new era. Logs of earlier eras never restart it.

Spec: DurabilityDecisions (Restored), Recovery (Force), Watermarks (Bootstrap).
"""

from __future__ import annotations

import contextlib
import functools
import os
import time
from collections.abc import AsyncGenerator, Generator, Iterable
from itertools import pairwise
from pathlib import Path
from typing import Final

from msgspec.structs import replace

from vsync.node import Refused
from vsync.node.durability.joins import Fate, fate_of, is_ahead, is_overruled, may_be_same_start
from vsync.node.durability.marks import Known, Mark, position, reaches
from vsync.node.durability.restarts import restored
from vsync.node.storage import persistent_state
from vsync.node.storage.atomic import new_directory
from vsync.node.storage.database import DAMAGED, DamagedError, StorageError, check_restore_finished
from vsync.node.storage.file_locks import LOCK_SUFFIX
from vsync.node.storage.integrity import lacks_its_wal
from vsync.node.storage.scratch_copy import reading, scratch_copy
from vsync.node.values.eras import next_era
from vsync.node.values.watermark_names import (
    ERA,
    NON_VOTER,
    REMOVED_NODE,
    RESTORED,
    STARTS,
    TOKENS,
    VALUE_MAX,
    VIEW,
    logged_services,
)
from vsync.tools.durability.backups import Contents
from vsync.tools.durability.log_writer import FORCED_QUORUM
from vsync.tools.logs.backup_format import BackupReader
from vsync.tools.logs.file_thread import FileThread, off_loop
from vsync.tools.logs.log import Batch, LogFile
from vsync.tools.logs.log_copies import damaged_logs_in, log_path, logs_in, write_log

UNTIMED_TOKENS: Final = 1 << 40
"""How many fencing tokens a restore skips if the age of its source is unknown, because this host's clock is behind."""


class _Source:
    """One source of a restore: a backup or a data directory.

    ``watermarks`` and ``clock`` are valid only after ``services`` has been read to its end.
    """

    def __init__(self, path: Path) -> None:
        self.path = path
        self.is_directory = os.path.isdir(path)
        self.watermarks: dict[str, int] = {}
        self.clock = 0
        self.marks: dict[str, Mark] = {}  # by service
        self.damaged: dict[str, Path] = {}  # by service: the log that a member has set aside
        self.incomplete: list[Path] = []  # the files that lack their write-ahead logs
        self.unverified: list[Path] = []  # the logs that lack the records of their progress
        # Whether the directory seems to have been used only for logs: members wrote them, but no node opened its state.
        self.may_be_for_logs = False

    def services(self, scratch: Path) -> Generator[tuple[str, Batch]]:
        """Yield each service with its content. The files of a directory are read from copies in ``scratch``."""
        if not self.is_directory:
            yield from (reader := BackupReader(self.path)).services()
            self.watermarks, self.clock = reader.end.watermarks, reader.end.clock
            return
        check_restore_finished(self.path)
        with reading(self.path):
            logs, state = logs_in(self.path), self.path / persistent_state.FILE
            self.incomplete = [*filter(lacks_its_wal, [*logs.values(), state])]
            self.damaged = damaged_logs_in(self.path)
        is_unopened = os.path.lexists(state) and not os.path.lexists(f"{state}{LOCK_SUFFIX}")
        with contextlib.ExitStack() as held:
            if os.path.lexists(state):
                copy = held.enter_context(scratch_copy(state, scratch))  # no node starts until all logs are read
                self.clock = state.stat().st_mtime_ns // 1000
                self.watermarks = persistent_state.watermarks_in(copy.parent)
            elif not logs and not self.damaged:
                raise StorageError(f"{self.path} is not a data directory: it has no logs, and no {state.name}")
            for name, path in logs.items():
                with scratch_copy(path, scratch) as copy, contextlib.closing(LogFile(copy)) as file:
                    content = file.read()
                    self.unverified += [path] * file.may_be_short
                if content.mark.starts:
                    self.may_be_for_logs |= is_unopened and not content.mark.is_restored
                    yield name, content


async def restore(
    sources: str | os.PathLike[str] | Iterable[str | os.PathLike[str]],
    directory: str | os.PathLike[str],
    *,
    accept_loss: bool = False,
    min_token: int = 0,
) -> Contents:
    """Make the data directory for a node of a new cluster, which may have any addresses and any number of nodes.

    The sources are only read, and no node starts on the directory unless it is complete. Restoring one node is enough,
    if it runs all logged services. Stop the old cluster first.

    Args:
        sources: A backup or the data directory of a stopped node, or several. The best copy of each service is used.
            A backup may come from a pipe.
        directory: The new data directory. It must not exist, or be empty but for ``lost+found`` and hidden files.
        accept_loss: Use the logs of data directories even if their watermarks show that they are behind.
        min_token: A value that the fencing tokens of the new cluster's locks and elections exceed. By default, they
            skip one token for each microsecond since the source was written. Job tokens are not affected.

    Returns:
        The contents of the new directory.

    Raises:
        Refused: There is no source, ``min_token`` is out of range, acknowledged updates may be missing, or the
            sources may have different histories, as from before and after an earlier restore.
        StorageError: A source is damaged or in use, or the directory is not empty or cannot be written.
    """
    listed = [_Source(Path(each)) for each in ([sources] if isinstance(sources, str | os.PathLike) else sources)]
    if not listed:
        raise Refused("there is nothing to restore from: name a backup or a data directory")
    if not 0 <= min_token < VALUE_MAX // 2:
        raise Refused(f"the minimum token {min_token} is out of range: pass one from 0 to {VALUE_MAX // 2 - 1}")
    with new_directory(Path(directory)) as partial:
        marks = await _copy_logs(listed, partial)
        _check_one_history(listed)
        _check_none_set_aside(listed, accept_loss)
        _check_contained(marks, listed, accept_loss)
        if not accept_loss:
            _check_not_behind(marks, listed)
        watermarks = _greatest(source.watermarks for source in listed)
        watermarks = {
            name: value for name, value in watermarks.items() if not name.startswith((REMOVED_NODE, NON_VOTER))
        }
        watermarks[TOKENS] = max(min_token, *(_tokens_after(source) for source in listed))
        watermarks[RESTORED] = max(time.time_ns() // 1000, watermarks.get(RESTORED, 0) + 1)
        for name, mark in marks.items():
            watermarks |= _set_position(log_path(partial, name), name, mark, watermarks)
        persistent_state.store_restored(partial, watermarks)
        if any(partial.glob("*-wal")):  # closing a file has failed to merge this into it
            raise OSError("a file is incomplete")
        for lock in partial.glob("*" + LOCK_SUFFIX):
            lock.unlink()
    return Contents({name: mark.updates for name, mark in sorted(marks.items())}, watermarks)


async def _copy_logs(sources: list[_Source], directory: Path) -> dict[str, Mark]:
    """Write the most advanced log of each service into ``directory``, and return the logs' positions by service."""
    marks: dict[str, Mark] = {}
    for source in sources:
        async with contextlib.aclosing(_services_of(source, directory)) as services:
            async for name, content in services:
                source.marks[name] = content.mark
                if name not in marks or content.mark.reach > marks[name].reach:
                    marks[name] = content.mark
                    await off_loop(functools.partial(write_log, log_path(directory, name), content))
    return marks


async def _services_of(source: _Source, scratch: Path) -> AsyncGenerator[tuple[str, Batch]]:
    """Yield the name and the log content of each service in ``source``, which is read in a separate thread.

    On cancellation, this waits until the temporary copies of a directory's files are removed. It does not wait for a
    read of a backup, which may be blocked on a pipe.
    """
    with FileThread() as thread:
        services, run = source.services(scratch), thread.finish if source.is_directory else thread.run
        try:
            while found := await run(functools.partial(next, services, None)):
                yield found
        except DamagedError as error:
            advice = f"leave {source.path} out, or name a copy of it without that file"
            raise DamagedError(str(error).replace(DAMAGED, advice)) from None
        finally:
            if source.is_directory:
                await thread.finish(services.close)
            else:
                thread.run(services.close)


def _greatest(watermarks: Iterable[dict[str, int]]) -> dict[str, int]:
    greatest: dict[str, int] = {}
    for each in watermarks:
        greatest |= {name: max(value, greatest.get(name, 0)) for name, value in each.items()}
    return greatest


def _check_one_history(sources: list[_Source]) -> None:
    """Raise ``Refused`` if some sources date from before an earlier restore, and others from after it.

    Such logs have continued differently, so their lengths do not show which is better.
    """
    paths = {source.watermarks.get(RESTORED, 0): source.path for source in sources if source.watermarks}
    if len(paths) > 1:
        advice = "".join(
            f". If that cluster has used {source.path} only for its logs, name a copy of it without "
            f"{persistent_state.FILE}"
            for source in sources
            if source.may_be_for_logs
        )
        raise Refused(
            f"nothing was restored, because {paths[min(paths)]} is from before a restore and {paths[max(paths)]} "
            f"from after it, so each may have updates that the other lacks: name sources of one cluster only{advice}"
        )


def _check_none_set_aside(sources: list[_Source], accept_loss: bool) -> None:
    """Raise ``Refused`` if a service's log was set aside as damaged, and no source has an intact replacement.

    A backup probably lacks the latest updates, so it counts as a replacement only with ``accept_loss``.
    """
    replaced = {name for source in sources if source.is_directory or accept_loss for name in source.marks}
    for source in sources:
        for name, path in source.damaged.items():
            if name not in replaced:
                raise Refused(
                    f"nothing was restored, because the only log of {name!r} was set aside as {path}. Add a directory "
                    f"with an intact log. Or, in a copy of {source.path}, take {path.suffix!r} out of the names of "
                    "its files to salvage it, or delete them to do without it"
                )


def _check_contained(marks: dict[str, Mark], sources: list[_Source], accept_loss: bool) -> None:
    """Raise ``Refused`` if a source may have updates that the log chosen for the restore lacks.

    ``marks`` has the position of the chosen log of each service. The log with the greatest position need not contain
    the other logs. For example, a service that began again on an empty disk may have restarted more often than its
    backup, and yet have none of the backup's data.
    """
    for source in sources:
        for name, mark in source.marks.items():
            best = marks[name]
            if mark.starts == best.starts:
                is_lost = mark.updates > 0 and not may_be_same_start(mark, best)
            elif is_ahead(mark, best):
                # A backup does not record which views were covered, so all its updates count as acknowledged.
                is_lost = not source.is_directory or fate_of(mark, best, Known()) is not Fate.UNACKNOWLEDGED
            else:
                is_lost = _may_be_of_evicted_side(mark, best)
            # ``accept_loss`` does not permit dropping the log with more updates, unless a new era has given those up.
            is_accepted = accept_loss and (best.updates >= mark.updates or best.era > mark.era)
            if is_lost and not is_accepted:
                other = next(each.path for each in sources if each.marks.get(name) == best)
                raise Refused(
                    f"nothing was restored, because {name!r} may have different histories in {source.path} (updates: "
                    f"{mark.updates:,}) and in {other} (updates: {best.updates:,}), as after a start on an empty or "
                    "outdated disk, a forced quorum or a forced recovery: leave out the one that you do not want"
                )


def _may_be_of_evicted_side(mark: Mark, best: Mark) -> bool:
    """Return whether a log that seems outdated may instead come from nodes that a forced quorum left behind.

    Such nodes may have continued on their own, and acknowledged other updates. ``mark`` is the position of the log in
    question, and ``best`` that of the log chosen for the restore.

    Each side counts its own views and updates, so smaller numbers prove nothing. No log records which nodes forced the
    quorum. So any node that has a copy of the log, and is missing from the log's last view, may have done so.
    """
    lacks_a_holder = not set(mark.holders).issubset(mark.nodes)
    for before, after in pairwise((*best.restarts, best)):
        if after.starter == FORCED_QUORUM and may_be_same_start(mark, before):
            return lacks_a_holder or (mark.view == before.view and mark.nodes != best.nodes)
    return lacks_a_holder and is_overruled(mark, best)  # the survivors have begun the era with a restart


def _check_not_behind(marks: dict[str, Mark], sources: list[_Source]) -> None:
    """Raise ``Refused`` if the logs chosen for the restore may lack acknowledged updates.

    That is so if a source's files are incomplete, or if a data directory's watermark shows a later view than the log
    has. The watermarks of a backup are ignored: they were read after its checkpoints, and may be a view ahead.
    """
    if incomplete := [path for source in sources for path in source.incomplete]:
        raise Refused(
            f"nothing was restored, because the content of {incomplete[0]} is in {incomplete[0].name}-wal, which is "
            "missing. Copy the whole directory. If that file is lost, pass --accept-loss (in Python, accept_loss=True)"
        )
    if unverified := [path for source in sources for path in source.unverified]:
        raise Refused(
            f"nothing was restored, because {unverified[0]} may lack its end: {unverified[0].name}-progress is missing "
            "or damaged. Copy the whole directory, or leave it out, or pass --accept-loss (in Python, accept_loss=True)"
        )
    watermarks = _greatest(source.watermarks for source in sources if source.is_directory)
    for name in logged_services(watermarks):
        if not reaches(marks.get(name, Mark()), Known(view=watermarks[VIEW + name])):
            raise Refused(
                f"nothing was restored, because {name!r} has gone farther than any of these logs, so acknowledged "
                "updates may be missing. Add the directory with its latest log to the sources. If that is lost, "
                "pass --accept-loss (in Python, accept_loss=True)"
            )


def _tokens_after(source: _Source) -> int:
    """Return an upper bound on the fencing tokens that the old cluster of ``source`` can have issued by now.

    When a service starts, its tokens continue from the watermark or from the wall clock in microseconds. It issues
    fewer than one token per microsecond.
    """
    elapsed = time.time_ns() // 1000 - source.clock
    return max(source.watermarks.get(TOKENS, 0), source.clock) + (elapsed if elapsed > 0 else UNTIMED_TOKENS)


def _set_position(path: Path, name: str, mark: Mark, watermarks: dict[str, int]) -> dict[str, int]:
    """Rewrite the position in the log at ``path`` for use in a new cluster, and return the service's new watermarks.

    ``mark`` is the log's present position, and ``name`` is the name of the service.
    """
    known = Known(view=watermarks.get(VIEW + name, 0), starts=watermarks.get(STARTS + name, 0))
    # The data stays as it is, even if the position counts one more start. So the pending tools stay pending.
    mark = replace(restored(mark, known, "a restore"), content=mark.content)
    with contextlib.closing(LogFile(path)) as file:
        file.mark()
        file.append(mark, [])
    starts = max(known.starts, mark.starts)
    return {VIEW + name: position(mark), STARTS + name: starts, ERA + name: next_era(starts, watermarks[RESTORED])}
