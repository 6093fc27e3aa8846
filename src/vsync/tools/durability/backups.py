"""Backups of a running cluster: a process collects a checkpoint of each logged service, and then the watermarks.

An update is acknowledged only when all members have applied it. So any member's checkpoint that is taken after the
backup began, under a lease, has every update that was acknowledged before.

Spec: Recovery (CopyLog), Watermarks (CoveredInv).
"""

from __future__ import annotations

import asyncio
import contextlib
import os
import stat
from collections.abc import AsyncIterator, Collection, Sequence
from pathlib import Path
from typing import IO, Final

from attrs import field, frozen

from vsync.errors import InputError
from vsync.node import Excluded, Node, Refused
from vsync.node.client.attached import Attached
from vsync.node.host.environment import settings_of
from vsync.node.net.network import Network
from vsync.node.net.operator_network import OperatorNetwork
from vsync.node.net.requests import status_of
from vsync.node.server.tunnel import TunnelNetwork
from vsync.node.storage.atomic import replacing
from vsync.node.storage.database import StorageError
from vsync.node.storage.file_locks import private
from vsync.node.storage.scratch_copy import reading
from vsync.node.values.events import OWN, T
from vsync.node.values.watermark_names import DOUBTED, STARTS, TOKENS, VIEW, logged_services
from vsync.tools.durability.backup_source import BEGIN, FETCH, Order, Taken
from vsync.tools.logs.backup_format import HEADER, BackupReader, End, RecordWriter, version_of
from vsync.tools.logs.file_thread import off_loop
from vsync.tools.logs.streams import is_stream, spooled_to
from vsync.tools.members.protection import ADMIT
from vsync.tools.rpc.background import RETRY_SECONDS, in_background
from vsync.tools.rpc.caller import Caller
from vsync.tools.rpc.replies import CallFailed, Unanswered
from vsync.types import Address

ATTEMPTS: Final = 5
"""How many times a backup tries to get a service's checkpoint. Each attempt asks the next member."""
STALLED_SECONDS: Final = 10
"""A backup fails when its node has had no majority for so long."""


@frozen
class Contents:
    """What a backup or a restored data directory holds.

    Attributes:
        services: For each logged service, the number of updates that its state includes.
        watermarks: The watermarks, by name. The watermark of the fencing tokens is named ``"tokens"``.
        unlogged: The groups that a backup has left out, because they are not known to be logged.
    """

    services: dict[str, int]
    watermarks: dict[str, int]
    unlogged: list[str] = field(factory=list)


async def backup(
    node: Node | str,
    path: str | os.PathLike[str],
    *,
    without: Collection[str] = (),
    credentials: str = "",
    keys: Sequence[str | os.PathLike[str]] | None = None,
) -> Contents:
    """Write a backup of all logged services of a running cluster, and of its watermarks.

    Each service is copied as it is between two of its updates, with every update that was acknowledged before the call.
    The file appears whole or not at all, and only its owner can read it.

    Args:
        node: An open node, or the address of any node of the cluster.
        path: The file. It may exist if it is empty or a backup, and is then replaced, unless that would lose a service.
            A pipe or a device, such as ``/dev/stdout``, gets the backup once that is complete in a temporary file.
        without: The names of services to leave out, such as those that are no longer used.
        credentials: The credentials for services that require them of a joiner.
        keys: With an address, the files with the keys of the cluster. The default is that of ``Admin``.

    Returns:
        The contents of the backup.

    Raises:
        InputError: The node cannot be reached, or has no majority.
        Refused: A logged service is not running, refuses the backup, or is only in the file to be replaced.
        StorageError: The file cannot be written, or is something other than a backup.
    """
    if isinstance(node, str):
        return await backup_through(node, OperatorNetwork(keys), Path(path), without, credentials)
    async with _target(Path(path)) as file:
        return await _backup(node.spawn(), Path(path), file, without, credentials)


async def backup_through(
    address: str, network: Network, path: Path, without: Collection[str] = (), credentials: str = ""
) -> Contents:
    """Write a backup to ``path``, as ``backup`` does, by attaching a process to the node at ``address``."""
    async with _target(path) as file:
        status = await status_of(address, network)
        if not status["sites"]:
            raise InputError(f"{address} cannot make a backup, because it waits for {status['waits_for']}")
        node = Node(settings_of({"socket": "tunnel"}, {}), Attached(address, TunnelNetwork(network)))
        return await _backup(node, path, file, without, credentials)


@contextlib.asynccontextmanager
async def _target(path: Path) -> AsyncIterator[IO[bytes]]:
    """Yield a file whose content goes to ``path`` if the block succeeds."""
    if is_stream(path):
        async with spooled_to(path) as file:
            yield file
        return
    _check_replaceable(path)
    with replacing(path) as partial, open(partial, "xb", opener=private) as file:
        yield file
        file.flush()
        await off_loop(lambda: os.fsync(file.fileno()))


async def _backup(node: Node, path: Path, file: IO[bytes], without: Collection[str], credentials: str) -> Contents:
    without = {without} if isinstance(without, str) else set(without)
    try:
        async with node, in_background(lambda: _fail_when_stalled(node)):
            contents = await _write(node, file, without, credentials)
    except Excluded as error:
        raise InputError(f"no backup was made, because its process has failed ({error}): try again") from None
    if not is_stream(path):
        _check_none_lost(path, await off_loop(BackupReader(path).names), {*contents.services, *without})
    return contents


def _check_replaceable(path: Path) -> None:
    with reading(path), contextlib.suppress(FileNotFoundError):
        if stat.S_ISDIR((found := path.stat()).st_mode):
            raise StorageError(f"{path} is a directory: name a file in it")
        if stat.S_ISREG(found.st_mode):
            with path.open("rb") as file:
                if not found.st_size or version_of(file) is not None:
                    return
        raise StorageError(f"{path} exists, and is not a backup: name a new file")


def _check_none_lost(path: Path, before: list[str], known: set[str]) -> None:
    if lost := [name for name in before if name not in known]:
        raise Refused(
            f"{path} was not replaced, because it has the service {lost[0]!r}, which this cluster does not know: "
            "check the address and the node's data directory, or name a new file"
        )


async def _fail_when_stalled(node: Node) -> None:
    seconds = 0
    while seconds < STALLED_SECONDS:
        await asyncio.sleep(1)
        seconds = 0 if node.status()["has_majority"] else seconds + 1
    raise InputError(f"no backup was made, because {node.address} waits for {node.status()['waits_for']}")


async def _write(node: Node, file: IO[bytes], without: set[str], credentials: str) -> Contents:
    process = await node._sending_process()
    await process.confirm()
    status = node.status()  # a daemon's status may be slightly stale, so it only supplies names
    names = {TOKENS, *status["watermarks"], *(VIEW + group for group in status["groups"])}
    known = [name for name in sorted(names) if (await process.raise_watermark(name, 0)).value]
    # If a cluster was restored from a backup without some service, it has only that service's watermark of starts.
    if unknown := sorted(name for name in without if VIEW + name not in known and STARTS + name not in known):
        raise Refused(f"there is no logged service {unknown[0]!r} to leave out: check the name")
    file.write(HEADER)
    caller, services = Caller.of(process), dict[str, int]()
    wanted = [name for name in logged_services(known) if name not in without]
    while True:
        for name in wanted:
            services[name] = await _copy_service(node, caller, name, credentials, file)
        await process.confirm()
        names.update(node.status()["watermarks"])
        answers = {name: await process.raise_watermark(name, 0) for name in sorted(names)}
        watermarks = {name: answer.value for name, answer in answers.items() if answer.value}
        # A service may have had its first start meanwhile. With only its watermark, it would not start after a restore.
        wanted = [name for name in logged_services(watermarks) if name not in services and name not in without]
        if not wanted:
            break
    for name in without:  # otherwise a restored cluster would wait for its log
        watermarks.pop(VIEW + name, None)
        watermarks.pop(DOUBTED + VIEW + name, None)
    RecordWriter(file).write(End(list(services), watermarks, answers[TOKENS].clock))
    groups = {name for name in status["groups"] if not name.startswith(OWN)}
    return Contents(services, watermarks, sorted(groups.difference(services, without)))


async def _copy_service(node: Node, caller: Caller, name: str, credentials: str, file: IO[bytes]) -> int:
    """Append a checkpoint of the service ``name`` to the backup ``file``, and return how many updates it includes.

    This prefers a member at this node, and tries other members if that fails. Raises ``Refused`` if all attempts fail.
    """
    start, reason = file.tell(), ""
    for attempt in range(ATTEMPTS):
        members = sorted(await node.lookup(name), key=lambda member: member.site != node.number)
        try:
            if not members:
                raise Unanswered("it has no member")
            return await _copy_from(caller, name, members[attempt % len(members)], credentials, file)
        except CallFailed as error:
            reason = next(iter(error.replies.errors.values()), str(error))
        file.truncate(file.seek(start))
        await asyncio.sleep(RETRY_SECONDS)
    raise Refused(
        f"no backup was made, because the logged service {name!r} cannot be copied: {reason}. "
        "Try again when it works, or leave it out with --without (in Python, without=)"
    )


async def _copy_from(caller: Caller, name: str, member: Address, credentials: str, file: IO[bytes]) -> int:
    watch = await caller.watches.of(name)
    if credentials:
        # A service with ``check_joins`` exchanges our credentials for its group's. At any other service, this call
        # fails.
        with contextlib.suppress(CallFailed):
            credentials = (await caller.ask(watch, ADMIT, credentials, "cbcast", 1, str))[0].body

    async def ask(entry: str, order: Order, returns: type[T]) -> T:
        reply: T = (await caller.ask(watch, entry, order, "cbcast", 1, returns, among=[member]))[0].body
        return reply

    taken, offset = await ask(BEGIN, Order(member, credentials), Taken), 0
    while piece := await ask(FETCH, Order(member, offset=offset), bytes):
        offset += file.write(piece)
    if offset != taken.size:
        raise Unanswered(f"{member} has sent {offset} of {taken.size} bytes")
    return taken.updates
