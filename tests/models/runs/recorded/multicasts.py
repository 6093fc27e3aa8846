"""Runs of the multicast protocols of sites, over views that are agreed on.

Spec: TraceGbcast; FlushEnvironment (Agree, Crash, Lose) and Flush!ToldNext.
Paper: Birman and Joseph 1987, section 3.1.
"""

from __future__ import annotations

from collections.abc import Iterable
from typing import Any

from models.runs.recorded.machine_network import Effect, MachineNetwork
from vsync.effects import Deliver, InstallView, RecordMulticast
from vsync.messages import Message, Primitive, ProcessMessage
from vsync.protocols.gbcast import GbcastMachine
from vsync.types import Address, View


class Multicasts(MachineNetwork):
    """A run that begins with some sites in their first view. In events, the first process of a site stands for it."""

    def __init__(self, sites: int) -> None:
        super().__init__()
        self.machines: dict[Address, GbcastMachine] = {}
        self.views: list[View] = []
        self.agree(*(Address.of_site(number) for number in range(1, sites + 1)))
        self.settle()

    # -- Moves ----------------------------------------------------------------------------------

    def agree(self, *members: Address) -> None:
        """Agree on the next view. Members are told of it by ``tell``, or when the run settles."""
        self.views.append(View(id=len(self.views) + 1, members=members))
        for site in members:
            if not any(site in view.members for view in self.views[:-1]):
                self.machines[site] = GbcastMachine(site)

    def tell(self, site: Address) -> bool:
        """Tell a site of its next view; return whether there is one."""
        known = self.machines[site].known
        later = [view for view in self.views[known:] if site in view.members]
        if not later or (known and later[0].id != known + 1):
            return False
        view = later[0]
        before = self.views[view.id - 2].members if view.id > 1 else ()
        continuing = tuple(member for member in view.members if member in before)
        self.carry_out(site, self.machines[site].told(view, continuing))
        return True

    def multicast(self, site: Address, kind: Primitive, *to: Address) -> None:
        """Let a site multicast to these sites, or to all."""
        self.carry_out(site, self.machines[site].multicast("", to or None, kind))

    def crash(self, site: Address) -> None:
        """Crash a site."""
        del self.machines[site]
        self.disconnect(site)
        self.step("Flush!Crash", site)
        self.event("crash", site.process(1))

    def next_round(self) -> bool:
        told = [self.tell(site) for site in sorted(self.machines)]
        return super().next_round() or any(told)

    # -- Machines -------------------------------------------------------------------------------

    def runs(self, who: Address) -> bool:
        return who in self.machines

    def received(self, who: Address, source: Address, packet: Any) -> Iterable[Effect]:
        return self.machines[who].packet_received(source, packet)

    def fired(self, who: Address, timer: str) -> Iterable[Effect]:
        return self.machines[who].timer_fired(timer)

    def observe(self, who: Address, effect: Effect) -> None:
        process = who.process(1)
        match effect:
            case RecordMulticast(message=Message() as m) if m.to:  # one to nobody, as all have left, is no event
                to = [str(site.process(1)) for site in sorted(m.to)]
                self.event("multicast", process, message=_name(m), primitive=m.stamp.kind, to=to)
            case Deliver(message=m):
                self.event("deliver", process, message=_name(m))
            case InstallView(view=view):
                members = [str(site.process(1)) for site in view.members]
                self.event("install", process, view={"id": view.id, "members": members})


def _name(m: Message | ProcessMessage) -> str:
    return f"{m.id.sender.process(1)}:{m.id.number}"
