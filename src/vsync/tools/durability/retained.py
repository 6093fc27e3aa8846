"""Items that a log has, and the service has no tool for: they are kept unread, until a tool for them is added again.

That happens when a release is rolled back, or a tool is removed or renamed. The member that restarts the service cannot
tell these from a mistake, such as one node with an outdated release, so it drops nothing. The items stay in every log
and backup, and joiners get them. A joiner that has the tool loads it from them, and it stays pending until all have it
(``members.rollout``). No update changes a retained item, so all members begin with the same state.

Without its tool, an item's changes cannot be folded into its checkpoint. It is then stored as the chunks
``WITH_CHANGES``, the number of chunks of the checkpoint, those chunks, and the changes.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator
from typing import Final

from vsync.node.client.state import Chunks, paced
from vsync.node.values.bodies import decoder_of, encoded
from vsync.tools.logs.log import Batch
from vsync.tools.members.interface import MemberInterface
from vsync.tools.members.replica import CHECKPOINT, ERA, Replica

RETAINED: Final = "retained items"
"""The name among the states that a joiner gets."""
WITH_CHANGES: Final = b"checkpoint with changes, version 1"


class RetainedItems:
    """The retained items of one member, as a state that is usually empty."""

    def __init__(self, member: MemberInterface) -> None:
        self._member = member
        self._items: dict[str, list[bytes]] = {}
        member.states.transient[RETAINED] = self
        member.hooks.on_era.append(self._begin_era)

    def keep(self, name: str, chunks: list[bytes], changes: list[bytes]) -> None:
        """Keep an item for which this member has no tool."""
        self._items[name] = chunks = _with_changes(chunks, changes)
        self._member.states.logged[retained_name(name)] = _Unread(self._member, name, chunks)

    def keep_while_pending(self, name: str, chunks: list[bytes], changes: list[bytes]) -> None:
        """Keep an item that this member has loaded, for joiners, until its tool is enabled."""
        self._items[name] = _with_changes(chunks, changes)

    def names(self) -> list[str]:
        """Return the ``retained_name`` of each item."""
        return [*map(retained_name, self._without_enabled())] if self._items else []

    def __bool__(self) -> bool:
        return bool(self._without_enabled())

    def clear(self) -> None:
        """Forget all, before another state is loaded."""
        self._items = {}
        states = self._member.states
        states.logged = {key: each for key, each in states.logged.items() if not isinstance(each, _Unread)}

    def save(self) -> bytes:
        """Return the items for a joiner."""
        return encoded(self._without_enabled())

    async def load(self, data: bytes) -> None:
        """Take the items of the group, and load those for which this member has a tool."""
        replicas = self._member.states.replicas
        for name, chunks in decoder_of(dict[str, list[bytes]])(data).items():
            if name in replicas:
                self.keep_while_pending(name, chunks, [])
                await load_item(replicas[name], chunks, [])
            else:
                self.keep(name, chunks, [])

    def _begin_era(self, era: int) -> None:
        """Store the era as a change of each item, and tell the pending tools that have loaded one."""
        replicas, changes = self._member.states.replicas, [ERA + encoded(era)]
        for name, chunks in self._without_enabled().items():
            if isinstance(replicas[name], _Unread):
                self.keep(name, chunks, changes)
            else:
                self._items[name] = _with_changes(chunks, changes)
                replicas[name].begin_era(era)

    def _without_enabled(self) -> dict[str, list[bytes]]:
        """Forget the items whose tools have been enabled, and return the others."""
        member = self._member
        for key, state in (member.service.states | member.states.logged).items():
            if type(state) is Replica and key not in member.rollout.pending:
                self._items.pop(state.name, None)
        return self._items


def retained_name(item: str) -> str:
    """Return the name that a retained item has among the states of its service."""
    return f"{RETAINED} {item}"


def items_of(stored: Batch) -> Iterator[tuple[str, list[bytes], list[bytes]]]:
    """Yield the name, the chunks and the changes of each item of a log."""
    # The results of sessions and the kept locks have no checkpoint before they are used, so changes may stand alone.
    unsaved = {item: [CHECKPOINT] for item, _ in stored.changes}
    for name, chunks in (unsaved | (stored.checkpoint or {})).items():
        yield name, chunks, [change for item, change in stored.changes if item == name]


async def load_item(replica: Replica, chunks: list[bytes], changes: Iterable[bytes]) -> None:
    """Load a replica from its stored chunks and later changes, whether or not it was retained."""
    if chunks[0] == WITH_CHANGES:
        end = 2 + decoder_of(int)(chunks[1])
        chunks, changes = chunks[2:end], [*chunks[end:], *changes]
    await replica.load_chunks(paced(chunks), changes)


def _with_changes(chunks: list[bytes], changes: list[bytes]) -> list[bytes]:
    head = [WITH_CHANGES, encoded(len(chunks))] if changes and chunks[0] != WITH_CHANGES else []
    return [*head, *chunks, *changes]


class _Unread(Replica):
    """Stands in for a retained item when a checkpoint is written."""

    def __init__(self, member: MemberInterface, name: str, chunks: list[bytes]) -> None:
        super().__init__(member, name, _NoData)
        self._chunks = chunks

    async def checkpoint(self) -> tuple[Chunks, bool]:
        return paced(self._chunks), True


class _NoData:
    def update(self, change: object) -> None:
        raise AssertionError("no entry updates a retained item")
