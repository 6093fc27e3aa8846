"""``create_cluster``: writes the data directory of the only node of a new cluster, without a running node.

It has the effect of ``vsync member init`` on a node whose ``join`` names only itself. The permission to bootstrap is
used once, here, and does not stay in the node's settings.

Spec: Discovery (Found).
"""

from __future__ import annotations

import asyncio
import os
from collections.abc import Callable
from pathlib import Path

from vsync.node.host.environment import expanded
from vsync.node.net.network import Network
from vsync.node.server.embedded import Embedded
from vsync.node.storage import persistent_state
from vsync.node.storage.atomic import new_directory
from vsync.node.storage.database import StorageError
from vsync.node.storage.file_locks import LOCK_SUFFIX
from vsync.node.values.settings import Settings


async def create_cluster(address: str, directory: str | os.PathLike[str], *, machine: str = "") -> None:
    """Write the data directory of the only node of a new cluster, as ``vsync member init --directory`` does.

    Then start that node and all later ones with the setting ``join``. Call this once, and never as a part of a node's
    start: on a replaced disk it would create a second cluster. It opens no port, so it needs no key and can run on any
    host.

    Args:
        address: The node's setting ``address``.
        directory: Its data directory. It must not exist, or be empty but for ``lost+found`` and hidden files.
        machine: A name for its host, as in the setting ``machines``.

    Raises:
        InputError: The address is invalid.
        StorageError: The directory is not empty, or cannot be written.
    """
    path = Path(expanded(os.fspath(directory)))
    if os.path.lexists(path / persistent_state.FILE):
        raise StorageError(f"{path} is the data directory of a node already: start that node, or name a new directory")
    with new_directory(path) as partial:
        machines = (machine,) if machine else ()
        settings = Settings(
            address=address, cluster=(address,), machines=machines, directory=str(partial), new=True, insecure=True
        )
        site = Embedded(settings, _Unplugged())
        await site.open()
        try:
            await site.supervisor.ready()
        finally:
            await site.close()
        for lock in partial.glob("*" + LOCK_SUFFIX):
            lock.unlink()


class _Unplugged(Network):
    """A network that opens no port, so that nobody can reach the node while its data directory is being written.

    The node is the only one in its cluster, so it makes no connections either.
    """

    def may_be_dialled_late(self, settings: Settings) -> bool:
        return False

    async def listen(self, address: str, accept: Callable[[], asyncio.BaseProtocol]) -> Callable[[], object]:
        return lambda: None
