"""A node applies the rule for sick members (``vsync.node.durability.sickness``) to the writes of its votes.

A node writes to its disk at each change of the view or of a watermark, as when its own member departs, and does nothing
else meanwhile. If that takes longer than a lease lasts, the others exclude it. It would stall them at each return, so
it stays out, and tries a write once a second. Only its own disk goes on its record, never an application that fails.

An excluded node is no part of the view. If one of the other two of three then fails, the view has no majority, and the
cluster restarts with this node. That is slow, since each of its writes costs the leases again.

Spec: Sickness (the subjects Node).
"""

from __future__ import annotations

from typing import Final

from vsync.node.durability.sickness import Lag, Others, SicknessMachine
from vsync.node.lifecycle.giving_way import can_take_part, majorities
from vsync.node.lifecycle.machine import LifecycleMachine
from vsync.node.lifecycle.roster import numbers_of
from vsync.node.net.peers import Peers
from vsync.node.site.driver import Driver
from vsync.node.storage.persistent_state import PersistentState
from vsync.node.supervision.readiness import running_node
from vsync.node.supervision.service_health import shown_sick
from vsync.node.values.events import LOBBY, TOO_FEW
from vsync.node.values.sick_members import LAGGING, SICK, sick_members

ME: Final = "this node"
"""The key of the only record that a node keeps: its own."""
FASTER_DISK: Final = "a faster disk"


class NodeSickness:
    """Takes this node out of the view while its disk is too slow, and decides when the node may return.

    While the node is out, ``announced`` lists its sick members for its ``Hello``, since no group can show them then.
    """

    def __init__(self, node: LifecycleMachine, peers: Peers, storage: PersistentState) -> None:
        self.announced: tuple[tuple[str, str], ...] = ()  # pairs of a service and the cause of its member's sickness
        self._node, self._peers, self._storage = node, peers, storage
        self._machine = SicknessMachine(Lag(node.patience_seconds, node.settings.lease_seconds, tick_seconds=1))
        self._stays_out = False
        self._last_causes: dict[str, str] = {}  # by service: why the local member was sick, as of the last lease

    def tick(self, driver: Driver | None) -> None:
        """Measure the disk, and renew ``announced``. Called once a second. Raises ``StorageError``."""
        if self._node.discovery.system:
            self._machine.view_changed(self._node.seen.now_ms / 1000, [ME])  # the node is in the view
        elif self._stays_out:
            self._storage.write(as_probe=True)
        self._machine.lag.ticked(0 if self._node.serves() else self._storage.recent_write_seconds)
        if driver and driver.is_active:
            address = self._peers.roster.address_of(self._peers.roster.number)
            sick = [each for prefix in (SICK, LAGGING) for each in shown_sick(driver, prefix) if each.node == address]
            # The others find out when a member has stopped flapping, and its node does not.
            self._last_causes = {each.service: each.cause for each in sick if each.cause != "flapping"}
            self.announced = ()
        else:
            slow = dict.fromkeys(self._peers.hello.logs, "slow_disk") if self.waits_for() else {}
            self.announced = tuple(sorted((self._last_causes | slow).items()))

    def must_leave(self) -> bool:
        """Return whether this node must end its site, because its disk is slow and the other nodes can do without it.

        Usually the others exclude a slow node first, but not while that node is admitting them. Another node counts as
        healthy if it announces no slow disk, and the healthy nodes have to reach each other.
        """
        if not self._machine.ask():
            return False
        heard, voters = self._peers.heard, numbers_of(self._peers.roster.listed, "voter")
        fast = [n for n, each in heard.items() if can_take_part(each) and "slow_disk" not in dict(each.sick).values()]
        healthy = next(majorities(voters.intersection(fast), heard, len(voters)), ())
        others = Others(holders=self._voters(), healthy=[*map(self._peers.roster.address_of, healthy)])
        return self._machine.answers_received(others)

    def decide_whom_to_avoid(self) -> tuple[int, ...]:
        """Return the nodes to announce as unreachable: all others while a slow disk keeps this node out, or else none.

        This keeps the node out of the view, because no site admits a node that cannot reach it.
        """
        self._stays_out = self._must_stay_out()
        return tuple(sorted(self._peers.others)) if self._stays_out else ()

    def waits_for(self) -> str:
        """Return the explanation if this node is not ready because of its slow disk, and otherwise "".

        The explanation takes precedence over other causes, which would blame the wrong node.
        """
        if self._node.is_stopping:
            return ""
        if self._is_slow():
            return f"{FASTER_DISK}: storing a vote takes longer than lease_seconds; repair or replace the disk"
        return f"{FASTER_DISK}: it is fast again, and has to stay so for up to a minute" if self._stays_out else ""

    def _is_slow(self) -> bool:
        return self._storage.recent_write_seconds >= self._machine.lag.slow_seconds

    def _must_stay_out(self) -> bool:
        """Return whether this node must stay out of the view because its disk is slow, or has been recently.

        If the node has just dropped out with a slow disk, this also records the departure, which lengthens later waits.

        Spec: Sickness!Exclude.
        """
        if self._node.discovery.system:
            return False
        machine, now = self._machine, self._node.seen.now_ms / 1000
        if self._is_slow():
            machine.sickness_announced(ME, "slow_disk")
            machine.view_changed(now, [])  # the node is out, which counts as a departure if it was in the view
        elif ME not in machine.sick_nodes(now):
            return False
        record = machine.record_of(now, ME)
        return bool(machine.examined(now, self._storage.recent_write_seconds, record, self._others()))

    def _others(self) -> Others:
        """Return how healthy the other nodes are, from which this node decides whether the cluster needs it back.

        The information comes from the status of a node in the view, which is fetched once a second.
        """
        peers, voters = self._peers, self._voters()
        need_this_node = Others(holders=voters, healthy=(), present=())
        if (number := running_node(peers)) is None or not peers.heard[number].view:
            return need_this_node
        if not (status := peers.statuses.get(number)):  # it will know in a second
            return Others(holders=voters, healthy=voters, present=voters)
        groups = status["groups"]
        lacks_members = any(TOO_FEW + name in groups or LOBBY + name in groups for name in peers.hello.logs)
        if lacks_members or not status.get("has_majority"):
            return need_this_node
        present = {*status["sites"].values()} - {*status["suspected"], peers.roster.address_of(peers.roster.number)}
        healthy = present - {each.node for each in sick_members(groups, LAGGING)}
        return Others(holders=voters, healthy=healthy, present=present, write_seconds=status.get("vote_seconds", 0))

    def _voters(self) -> list[str]:
        return [each.address for each in self._peers.roster.listed.nodes if each.role == "voter"]
