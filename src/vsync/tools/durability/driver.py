"""What connects the state machine of a member to its node: the list of nodes, the watermarks, and recorded steps.

Spec: Durability.
"""

from __future__ import annotations

import contextvars
from collections.abc import Iterable, Sequence

from vsync.actions import ActionTaken
from vsync.node.client.process import Process
from vsync.node.durability.holders import Listing
from vsync.node.durability.machine import DurabilityMachine, Effect, RaiseStarts, RaiseView
from vsync.node.durability.marks import Known
from vsync.node.values.watermark_names import DOUBTED, ERA, STARTS, VIEW
from vsync.tools.members.service import Service
from vsync.types import Address


class MachineDriver:
    """Gathers the inputs of a service's ``machine``, and carries out its effects.

    ``named`` are the only nodes that may have a member; if it is empty, any node may.
    """

    def __init__(self, service: Service, named: Sequence[str]) -> None:
        self._node, self._name = service.node, service.name
        self._named = frozenset(named)
        site = Address.of_site(self._node.number or 1)  # a recorded step is told from others by its node's address
        self.machine = DurabilityMachine(site, self._name, recording=self._node._step_recorder is not None)

    def listing(self) -> Listing:
        """Return the list of nodes, as this process knows it now."""
        status = self._node._about.status
        roles = {each["address"]: each["role"] for each in status.get("nodes", ())}
        return Listing(
            listed=frozenset(self._node.cluster),
            named=self._named,
            learners=frozenset(node for node, role in roles.items() if role == "learner"),
            non_voters=frozenset(node for node, role in roles.items() if role == "non-voter"),
            version=int(status.get("list_version", 0)),
            era=int(status.get("era", 0)),
            strict=not status.get("prefer_availability"),
        )

    async def known(self, process: Process) -> Known:
        """Read the watermarks of the service."""

        async def read(prefix: str) -> int:
            return (await process.raise_watermark(prefix + self._name, 0)).value

        return Known(
            view=await read(VIEW), starts=await read(STARTS), doubted=await read(DOUBTED + VIEW), era=await read(ERA)
        )

    def record(self, effects: Iterable[Effect]) -> None:
        """Record the step of an action that has no other effect."""
        for step in effects:
            assert isinstance(step, ActionTaken)
            assert self._node._step_recorder
            # The recorder reads the node's clock. In the application's context, a journal would take that for an input.
            contextvars.Context().run(self._node._step_recorder.record_step, step)

    async def carry_out(self, effects: Iterable[Effect], process: Process, holders: Iterable[str] = ()) -> None:
        """Carry out the effects of an action, each after the one before is complete.

        The node is told of the ``holders`` of a view, so that an operator can see whether enough of them have the log.
        """
        for effect in effects:
            match effect:
                case RaiseView(position):
                    named = tuple(sorted(self._named))
                    await process.raise_watermark(VIEW + self._name, position, tuple(sorted(holders)), named)
                case RaiseStarts(number):
                    await process.raise_watermark(STARTS + self._name, number)
                case ActionTaken():
                    self.record([effect])
