"""Shows the replicas of a replayed application at the point where `--until` has stopped it.

The replicas cannot always be reached from the variables of the stopped code. For example, a `Map` has no attribute for
its keys, and a handler need not see the service's other items. So this module notes the `state` that each process
passes when it joins a group, which is that process's replica.
"""

import contextlib
from collections.abc import Iterator
from typing import Any, Final
from unittest.mock import patch

from rich.text import Text

from vsync.check.narration import Names, listed
from vsync.node.node import Node
from vsync.node.values.events import group_title
from vsync.tools.coordination.configuration import _Setting
from vsync.tools.data.boards import Table
from vsync.tools.data.map_data import MapData
from vsync.tools.data.queue_data import QueueData, Stored
from vsync.tools.locking.claims import Claim, SemaphoresMachine
from vsync.tools.members.replica import ITEM, Replica
from vsync.tools.members.states import ToolStates
from vsync.tools.request_text import Encoded, value_text

CHARACTERS_MAX: Final = 1000
"""How much of a replica is shown without `--bodies`."""


class JoinedStates:
    """The states with which the processes of one journal have joined their groups."""

    def __init__(self) -> None:
        self._states: dict[tuple[Node, str], object] = {}

    @contextlib.contextmanager
    def watching(self) -> Iterator[None]:
        """Note the joins in this block."""
        join = Node.join

        def note_and_join(node: Node, name: str, **options: Any) -> Any:
            if options.get("state") is not None and group_title(name):
                self._states[node, name] = options["state"]
            return join(node, name, **options)

        with patch.object(Node, "join", note_and_join):
            yield

    def lines(self, *, are_whole: bool) -> Iterator[Text]:
        """Yield what each replica holds now."""
        for (_, group), state in self._states.items():
            parts = {name: text for name, part in _parts_of(state).items() if (text := _text_of(part))}
            if parts:
                yield Text(f"Its replica of {group_title(group)} holds:")
            for name, text in parts.items():
                if len(text) > CHARACTERS_MAX and not are_whole:
                    text = f"{text[:CHARACTERS_MAX]}... (--bodies shows the rest)"
                yield Text.assemble("      ", (name, "yellow"), f": {text}")


def has_own_repr(value: object) -> bool:
    """Return whether `repr` shows more of a value than its class and its place in memory."""
    return any("__repr__" in vars(each) for each in type(value).__mro__[:-1]) and not callable(value)


def _parts_of(state: object) -> dict[str, object]:
    """Return the data of a service by the names of its items, or else the state itself."""
    if not isinstance(state, ToolStates):
        return {"state": state}
    service = state.member.service
    if service._has_own_save:
        return {"state": service}
    parts = service.states.items()
    return {name.removeprefix(ITEM): part.data if isinstance(part, Replica) else part for name, part in parts}


def _text_of(data: object) -> str:
    """Return a tool's data in its user's terms, or else the attributes of an object, without vsync's private ones."""
    if isinstance(data, MapData):
        return value_text({key: Encoded(row.value) for key, row in data.rows.items() if row.value is not None}, None)
    if isinstance(data, Table):
        return value_text({key: Encoded(value) for key, value in data.values.items()}, None)
    if isinstance(data, QueueData):
        return _queue_text(data)
    if isinstance(data, _Setting):
        return value_text(Encoded(data.save()), None)
    if isinstance(data, SemaphoresMachine):
        return "; ".join(_line_text(data, name, claims) for name, claims in data.lines.items()) or "all are free"
    if has_own_repr(data):
        return repr(data)
    slots = (name for each in type(data).__mro__ for name in getattr(each, "__slots__", ()))
    fields = {name: getattr(data, name) for name in slots if hasattr(data, name)} | getattr(data, "__dict__", {})
    if type(data).__module__.startswith("vsync."):
        fields = {name: value for name, value in fields.items() if not name.startswith("_") and has_own_repr(value)}
    return ", ".join(f"{name} = {value!r}" for name, value in fields.items())


def _queue_text(queue: QueueData) -> str:
    """Return the ready, delayed, taken and failed jobs of a queue as text, each with its id."""
    places: dict[str, list[Stored]] = {
        "ready": [*queue.ready.values()],
        "delayed": [each.job for each in queue.delayed.values()],
        "taken": [claim.job for claim in queue.claims.values() if claim.job],
        "failed": [*queue.failed.values()],
    }
    return value_text({place: {job.id: Encoded(job.body) for job in jobs} for place, jobs in places.items()}, None)


def _line_text(semaphores: SemaphoresMachine, name: str, claims: list[Claim]) -> str:
    """Return a sentence that says who holds a semaphore and who waits for it. `claims` lists the holders first."""
    processes = Names(by_node=True).of_all(claim.process for claim in claims)
    held = len([*semaphores.holders(name)])
    waiting = f", and wanted by {listed(processes[held:])}" if processes[held:] else ""
    return f"{value_text(name)} is held by {listed(processes[:held]) or 'nobody'}{waiting}"
