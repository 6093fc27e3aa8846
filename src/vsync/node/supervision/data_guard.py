"""Holds a change of the list of nodes back while it would endanger the data of a service.

This gathers what the node has heard about the copies of each service, and puts a risk into words.
``vsync.node.durability.list_changes`` decides.

Spec: Durability (Remove, Promote), NodeRemoval (MayAsk).
"""

from __future__ import annotations

from collections.abc import Iterable

from vsync.actions import ActionTaken
from vsync.errors import InputError
from vsync.node.durability.list_changes import Copies, ListChanges, Risk, may_promote, removal_risk
from vsync.node.lifecycle.roster import Roster, numbers_of
from vsync.node.net.peers import Peers
from vsync.node.site.driver import Driver
from vsync.node.site.recorder import NodeRecorder
from vsync.node.values.watermark_names import VIEW, logged_services
from vsync.types import ListedNode


class DataGuard:
    """Checks that removing a node, or promoting this node to a voter, would not endanger the data of any service."""

    def __init__(self, roster: Roster, peers: Peers, recorder: NodeRecorder | None) -> None:
        self._roster = roster
        self._peers = peers
        self._recorder = recorder

    def check_removal(self, node: ListedNode, driver: Driver) -> str:
        """Return why the removal of ``node`` has to wait, or "" if it may go ahead.

        Raises ``InputError`` if waiting would not help, because only that node has a service's state or latest log.
        """
        services = {name: self._copies(name, self._sharing(name, driver)) for name in self._needed(node, driver)}
        for name, copies in services.items():
            match removal_risk(node.address, copies):
                case Risk.ONLY_STATE:
                    raise InputError(
                        f"only {node.address} has the state of {name!r}: "
                        "start a member at another node, and wait until `vsync status` shows that node as ready"
                    )
                case Risk.ONLY_LOG:
                    raise InputError(
                        f"only {node.address} has the latest log of {name!r}: run its members at this node and another "
                        "one until both are ready. If the service is retired, stop the node first"
                    )
                case Risk.NOT_LOGGED_YET:
                    return f"no other node has logged the state of {name!r} yet"
                case Risk.TOO_FEW_LOGS:
                    behind = ", ".join(sorted(copies.holders - copies.latest - {node.address}))
                    return f"too few other nodes have the latest log of {name!r}: start its members at {behind}"
        for name, copies in services.items():
            self._record(self._machine(name, driver).remove(node.address, copies))
        return ""

    def may_promote(self, driver: Driver, waited: bool) -> bool:
        """Return whether this learner may become a voter without endangering a logged service.

        The node needs the latest log of each logged service that it runs. ``waited`` says that the wait for those logs
        has timed out, which allows the promotion anyway.
        """
        services, me = {}, self._roster.number
        for name in logged_services(self._peers.hello.watermarks):
            is_serving = any(client.is_serving(name) for client in driver.clients.values())
            services[name] = self._copies(name, [me] if is_serving else [])
        if not all(may_promote(self._roster.address_of(me), copies, waited) for copies in services.values()):
            return False
        for name, copies in services.items():
            self._record(self._machine(name, driver).promote(copies, waited))
        return True

    def latest_logs(self) -> dict[str, tuple[str, ...]]:
        """Return, for each logged service, the running nodes that have its latest log."""
        services = {name: self._copies(name, ()) for name in logged_services(self._peers.hello.watermarks)}
        return {name: tuple(sorted(copies.latest & copies.listed)) for name, copies in services.items()}

    def no_logs(self) -> dict[str, tuple[str, ...]]:
        """Return, for each logged service, the running nodes that have no record of writing its log."""
        running = {**self._peers.heard, self._roster.number: self._peers.hello}
        return {
            name: tuple(sorted(self._addresses(n for n, hello in running.items() if not hello.logs.get(name))))
            for name in logged_services(self._peers.hello.watermarks)
        }

    def _needed(self, node: ListedNode, driver: Driver) -> list[str]:
        """Return the groups whose state must survive the removal of ``node``.

        These are the logged services, and the groups in which a joiner is waiting for the state.
        """
        hellos = {**self._peers.heard, self._roster.number: self._peers.hello}
        needed = set(logged_services(self._peers.hello.watermarks))
        needed.update(name for hello in hellos.values() for name, _ in hello.awaiting)
        # Processes of old releases raise no watermarks, so any group may be logged.
        if node.number in hellos and hellos[node.number].has_old_processes:
            needed.update(group.name for group in driver.site.all_groups())
        return sorted(needed)

    def _sharing(self, name: str, driver: Driver) -> list[int]:
        """Return the nodes whose members have the state of a group."""
        group = driver.site.group_named(name)
        awaiting = {each for hello in (*self._peers.heard.values(), self._peers.hello) for each in hello.awaiting}
        return [process.site for process in group.sharing if (name, process) not in awaiting] if group else []

    def _copies(self, name: str, sharing: Iterable[int]) -> Copies:
        roster, own = self._roster, self._peers.hello
        running = {**self._peers.heard, roster.number: own}
        last = {**self._peers.last, roster.number: own}
        watermark = own.watermarks.get(VIEW + name, 0)
        voters = numbers_of(roster.listed, "voter")
        return Copies(
            logged=VIEW + name in own.watermarks,
            states=self._addresses(sharing),
            latest=self._addresses(n for n, hello in running.items() if hello.logs.get(name, 0) >= watermark),
            holders=self._addresses(n for n in voters if n not in last or name in last[n].logs),
            listed=frozenset(roster.addresses.values()),
            strict=own.strict,
        )

    def _addresses(self, numbers: Iterable[int]) -> frozenset[str]:
        return frozenset(map(self._roster.address_of, numbers))

    def _machine(self, name: str, driver: Driver) -> ListChanges:
        address = self._roster.address_of(self._roster.number)
        return ListChanges(driver.site.who, address, name, recording=self._recorder is not None)

    def _record(self, steps: list[ActionTaken]) -> None:
        for step in steps:
            assert self._recorder
            self._recorder.record_step(step)
