"""Preserves the items of a log for which the service has no tool, until a tool for them is added again.

Such an item is *retained*. This happens when a release is rolled back, or a tool is removed or renamed. The member that
restarts the service cannot distinguish these cases from a mistake, such as one node with an outdated release, so it
drops nothing. The items stay in every log and backup, and joiners get them. A joiner that has the tool loads the item's
data, and the tool stays pending until all members have it (``members.rollout``). No update changes a retained item, so
all members begin with the same state.

Without its tool, an item's changes cannot be folded into its checkpoint. The item is then stored as this sequence of
chunks: ``WITH_CHANGES``, the number of chunks of the checkpoint, those chunks, and the changes.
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
"""The name under which the retained items are part of the state that a joiner gets."""
WITH_CHANGES: Final = b"checkpoint with changes, version 1"


class RetainedItems:
    """The logged items, such as maps, that one member preserves although the service does not use them now.

    For example, a rolled-back release may lack a map that the log has. Joiners get these items with the service's
    state. Usually there are none.
    """

    def __init__(self, member: MemberInterface) -> None:
        self._member = member
        self._items: dict[str, list[bytes]] = {}
        member.states.transient[RETAINED] = self
        member.hooks.on_era.append(self._begin_era)

    def keep(self, name: str, chunks: list[bytes], changes: list[bytes]) -> None:
        """Preserve the stored data of an item that this member's program does not define.

        Later checkpoints include the item unchanged.
        """
        self._items[name] = chunks = _with_changes(chunks, changes)
        self._member.states.logged[retained_name(name)] = _Unread(self._member, name, chunks)

    def keep_while_pending(self, name: str, chunks: list[bytes], changes: list[bytes]) -> None:
        """Preserve the stored data of an item until all members have a tool for the item.

        This member has the tool, and has loaded the item. The preserved data is what joiners get meanwhile.
        """
        self._items[name] = _with_changes(chunks, changes)

    def names(self) -> list[str]:
        """Return the names that the retained items have among the service's states (see ``retained_name``)."""
        return [*map(retained_name, self._without_enabled())] if self._items else []

    def __bool__(self) -> bool:
        return bool(self._without_enabled())

    def clear(self) -> None:
        """Forget all retained items. This is called before another state is loaded."""
        self._items = {}
        states = self._member.states
        states.logged = {key: each for key, each in states.logged.items() if not isinstance(each, _Unread)}

    def save(self) -> bytes:
        """Encode the retained items for the state transfer to a joiner."""
        return encoded(self._without_enabled())

    async def load(self, data: bytes) -> None:
        """Take over the retained items from a state transfer, and load each one that this member's program defines."""
        replicas = self._member.states.replicas
        for name, chunks in decoder_of(dict[str, list[bytes]])(data).items():
            if name in replicas:
                self.keep_while_pending(name, chunks, [])
                await load_item(replicas[name], chunks, [])
            else:
                self.keep(name, chunks, [])

    def _begin_era(self, era: int) -> None:
        """Append the beginning of ``era`` to the stored changes of each retained item.

        If this member has already loaded an item into a tool, that replica is told of the era too.
        """
        replicas, changes = self._member.states.replicas, [ERA + encoded(era)]
        for name, chunks in self._without_enabled().items():
            if isinstance(replicas[name], _Unread):
                self.keep(name, chunks, changes)
            else:
                self._items[name] = _with_changes(chunks, changes)
                replicas[name].begin_era(era)

    def _without_enabled(self) -> dict[str, list[bytes]]:
        """Stop retaining the items that the service now uses again, and return the remaining items' chunks by name."""
        member = self._member
        for key, state in (member.service.states | member.states.logged).items():
            if type(state) is Replica and key not in member.rollout.pending:
                self._items.pop(state.name, None)
        return self._items


def retained_name(item: str) -> str:
    """Return the name under which a service lists a logged ``item`` that it preserves without having a tool for it."""
    return f"{RETAINED} {item}"


def items_of(stored: Batch) -> Iterator[tuple[str, list[bytes], list[bytes]]]:
    """Yield the name, the checkpoint's chunks and the later changes of each item in the log content ``stored``."""
    # The remembered results of sessions and the logged locks have no checkpoint before their first use, so an item may
    # have only changes.
    unsaved = {item: [CHECKPOINT] for item, _ in stored.changes}
    for name, chunks in (unsaved | (stored.checkpoint or {})).items():
        yield name, chunks, [change for item, change in stored.changes if item == name]


async def load_item(replica: Replica, chunks: list[bytes], changes: Iterable[bytes]) -> None:
    """Load ``replica`` from the ``chunks`` of its checkpoint, and apply the later ``changes``.

    This also accepts the chunks of an item that was retained without its tool, which may have changes embedded in them.
    """
    if chunks[0] == WITH_CHANGES:
        end = 2 + decoder_of(int)(chunks[1])
        chunks, changes = chunks[2:end], [*chunks[end:], *changes]
    await replica.load_chunks(paced(chunks), changes)


def _with_changes(chunks: list[bytes], changes: list[bytes]) -> list[bytes]:
    head = [WITH_CHANGES, encoded(len(chunks))] if changes and chunks[0] != WITH_CHANGES else []
    return [*head, *chunks, *changes]


class _Unread(Replica):
    """A stand-in replica for a logged item that this program does not define. Its checkpoint is the stored data."""

    def __init__(self, member: MemberInterface, name: str, chunks: list[bytes]) -> None:
        super().__init__(member, name, _NoData)
        self._chunks = chunks

    async def checkpoint(self) -> tuple[Chunks, bool]:
        return paced(self._chunks), True


class _NoData:
    def update(self, change: object) -> None:
        raise AssertionError("no entry updates a retained item")
