"""Connects a member's ``DurabilityMachine`` to its node: the list of nodes, the watermarks, and the step recorder.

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
    """Supplies the inputs of a member's ``DurabilityMachine``, and carries out the machine's effects.

    ``named`` lists the only nodes that may have a member of the service. If it is empty, any node may.
    """

    def __init__(self, service: Service, named: Sequence[str]) -> None:
        self._node, self._name = service.node, service.name
        self._named = frozenset(named)
        site = Address.of_site(self._node.number or 1)  # identifies this node's steps in a recording
        self.machine = DurabilityMachine(site, self._name, recording=self._node._step_recorder is not None)

    def listing(self) -> Listing:
        """Return the cluster's nodes and their roles, as this process knows them now."""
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
        """Pass the steps that the state machine has taken to the node's step recorder.

        ``effects`` must contain only such steps. Use ``carry_out`` for an action that also raises a watermark.
        """
        for step in effects:
            assert isinstance(step, ActionTaken)
            assert self._node._step_recorder
            # The recorder reads the node's clock. In the application's context, a journal would take that for an input.
            contextvars.Context().run(self._node._step_recorder.record_step, step)

    async def carry_out(self, effects: Iterable[Effect], process: Process, holders: Iterable[str] = ()) -> None:
        """Raise the watermarks and record the steps that the state machine asks for in ``effects``.

        Each effect begins only when the previous effect is complete.

        ``holders`` are the nodes that have a copy of the log. They are stored with the watermark of a view, so that an
        operator can see whether enough of them are up to date.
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
