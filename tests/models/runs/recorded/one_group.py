"""Runs of one group whose members the sites agree on.

Each site runs SiteViews, and each process Cbcast. The changes of the group are changes of the site views. This is the
system without Groups, as it is taught; the sites of `vsync.site` do more.

Spec: TraceSiteViews, TraceCbcast.
Paper: Birman and Joseph 1987, sections 2.1 and 3.1.
"""

from __future__ import annotations

from collections.abc import Iterable
from typing import Any

from models.runs.recorded.machine_network import Effect, MachineNetwork
from vsync.effects import Cease, CompleteFlush, Deliver, InstallSiteView, InstallView, RecordMulticast
from vsync.messages import Message
from vsync.protocols.cbcast import CbcastMachine
from vsync.protocols.site_views import SiteViewsMachine, start, stop
from vsync.sim.environment.moves import Bootstrap, move_as_json
from vsync.types import Address, Kind, SiteView


class OneGroup(MachineNetwork):
    """A run that begins with some sites, and without processes."""

    def __init__(self, sites: int) -> None:
        super().__init__()
        initial = tuple(Address.of_site(number) for number in range(1, sites + 1))
        view = SiteView(id=1, sites=initial)
        self.sites = {site: SiteViewsMachine(site, view) for site in initial}
        self.processes: dict[Address, CbcastMachine] = {}
        self.lines.append(move_as_json(Bootstrap(sites=initial)))

    # -- Moves ----------------------------------------------------------------------------------

    def start(self, *processes: Address) -> None:
        """Let processes start, one after the other, and ask to be members."""
        for process in processes:
            self.processes[process] = CbcastMachine(process)
            self.event("join", process)
            self.carry_out(process.at, self.sites[process.at].ask(start(process)))

    def start_site(self, site: Address) -> None:
        """Start a site that asks the others to be added to their view."""
        contacts = tuple(sorted(self.sites))
        self.sites[site] = SiteViewsMachine(site)
        self.carry_out(site, self.sites[site].join(contacts))

    def multicast(self, process: Address, payload: str) -> None:
        """Let a process multicast."""
        self.carry_out(process, self.processes[process].multicast(payload))

    def leave(self, process: Address) -> None:
        """Let a process leave the group."""
        self.carry_out(process.at, self.sites[process.at].ask(stop(process)))

    def crash(self, who: Address) -> None:
        """Crash a process, which its site notices; or a site, with its processes."""
        if who.kind is Kind.PROCESS:
            self._gone(who)
            self.carry_out(who.at, self.sites[who.at].ask(stop(who)))
        else:
            self.step("SiteViews!Crash", who)
            self._stop(who)

    def suspect(self, site: Address, *suspected: Address) -> None:
        """Let a site suspect others."""
        self.carry_out(site, self.sites[site].suspect(*suspected))

    def trust(self, site: Address, *trusted: Address) -> None:
        """Let a site withdraw suspicions."""
        self.carry_out(site, self.sites[site].trust(*trusted))

    # -- Machines -------------------------------------------------------------------------------

    def runs(self, who: Address) -> bool:
        return who in self.sites or who in self.processes

    def received(self, who: Address, source: Address, packet: Any) -> Iterable[Effect]:
        if who in self.sites:
            return self.sites[who].message_received(source, packet)
        return self.processes[who].packet_received(source, packet)

    def fired(self, who: Address, timer: str) -> Iterable[Effect]:
        return self.sites[who].timer_fired(timer) if who in self.sites else self.processes[who].timer_fired(timer)

    def observe(self, who: Address, effect: Effect) -> None:
        match effect:
            case InstallSiteView(view=view, previous=previous):
                self._tell(who, view, previous)
            case Cease():
                self._stop(who)
            case RecordMulticast(message=Message(id=identifier, payload=payload)):
                self.event("multicast", who, message=str(identifier), payload=payload)
            case Deliver(message=message):
                self.event("deliver", who, message=str(message.id))
            case InstallView(view=view):
                self.event("install", who, view=view.as_json())
            case CompleteFlush(ticket=ticket):
                self.event("mark", who, label="flush returns", ticket=ticket)

    def _tell(self, site: Address, view: SiteView, previous: SiteView) -> None:
        """Tell the processes of a site of the group's view, if it has changed."""
        if view.group == previous.group:
            return
        continuing = tuple(member for member in view.members if member in previous.members)
        for process in sorted(process for process in self.processes if process.at == site):
            if process in view.members:
                self.carry_out(process, self.processes[process].told(view.group_view, continuing))
            elif process in previous.members:
                self._forget(process)
                self.event("leave", process)

    def _stop(self, site: Address) -> None:
        del self.sites[site]
        for process in sorted(process for process in self.processes if process.at == site):
            self._gone(process)
        self.disconnect(site)

    def _gone(self, process: Address) -> None:
        self._forget(process)
        self.step("Flush!Crash", process)
        self.event("crash", process)

    def _forget(self, process: Address) -> None:
        del self.processes[process]
        self.disconnect(process)
