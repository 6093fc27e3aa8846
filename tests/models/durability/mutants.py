"""Planted bugs for ``DurabilitySearch``. Each takes out one rule on which the promise of durability rests."""

from __future__ import annotations

from collections.abc import Callable
from typing import Any, Final
from unittest import mock

from vsync.node.durability import restarts
from vsync.node.durability.holders import Listing
from vsync.node.durability.sickness import Lag, Record, SicknessMachine
from vsync.node.lifecycle import discovery, majority_restart
from vsync.node.lifecycle.giving_way import GivingWay
from vsync.node.lifecycle.machine import LifecycleMachine
from vsync.node.lifecycle.state import LifecycleState
from vsync.node.operations import initialization
from vsync.node.site.quorum_recovery import QuorumRecovery
from vsync.node.site.site_services import SiteServices
from vsync.node.storage import integrity
from vsync.node.storage.database import DamagedError
from vsync.node.storage.headroom import Budget
from vsync.node.supervision.data_guard import DataGuard
from vsync.node.supervision.node_changes import NodeChanges
from vsync.sim.mutants.planting import Mutant, Patch, Planting, mutant
from vsync.tools.coordination.configuration import Configuration
from vsync.tools.durability import lobby, recovery
from vsync.tools.durability.log_reuse import LogReuse
from vsync.tools.durability.waiting_clients import WaitingClients
from vsync.tools.logs.log import LogFile
from vsync.tools.members.read_gate import ReadGate
from vsync.tools.members.states import ToolStates

MUTANTS: dict[str, Mutant] = {}
"""By name. ``machine`` is the kind of fault, and ``killer`` a part of the message of the check that finds it."""

LOST: Final = "serves, but has lost"
WAITS: Final = "no write succeeds"
TWO_LEADERS: Final = "leads, and so does"
PROCEDURE: Final = "A procedure goes wrong"


def _mutant(kind: str, killer: str) -> Callable[[Patch], Patch]:
    return mutant(kind, "durability", killer, MUTANTS)


@_mutant("A write has too few copies", LOST)
def counts_only_the_view(plant: Planting) -> None:
    """Leases and writes wait for the current members, however few they are."""
    plant.setattr(LifecycleState, "voters_min", 0)
    plant.setattr(Listing, "has_half", lambda self, mark: True)


@_mutant("A write has too few copies", LOST)
def configuration_is_not_logged(plant: Planting) -> None:
    """A ``Configuration`` is only in memory, although its service has a log."""
    create = Configuration.__init__

    def create_unlogged(self: Any, service: Any, name: str, *rest: Any) -> None:
        create(self, service, name, *rest)
        del service._member.states.logged[f"configuration {name}"]

    plant.setattr(Configuration, "__init__", create_unlogged)


@_mutant("Damage is not noticed", LOST)
def files_are_not_checked(plant: Planting) -> None:
    """SQLite rolls a damaged write-ahead log back, and nobody notices."""
    plant.setattr(integrity, "check_files", lambda path, schema: None)
    plant.setattr(LogFile, "may_be_short", False)


@_mutant("Damage is not noticed", LOST)
def shorter_log_wins(plant: Planting) -> None:
    """A log that falls short of the watermark restarts the service, and longer ones are discarded."""
    plant.setattr(restarts, "reaches", lambda mark, known: True)
    plant.setattr(recovery, "was_set_aside", lambda path: False)  # known damage would make it wait, too
    plant.setattr(LogFile, "may_be_short", False)


@_mutant("A majority runs, and waits", WAITS)
def restart_needs_the_last_view(plant: Planting) -> None:
    """A majority of the voters waits for the nodes that have stopped last."""
    plant.setattr(majority_restart, "is_guarded", lambda records: False)


@_mutant("A majority runs, and waits", WAITS)
def disk_has_no_deadline(plant: Planting) -> None:
    """A member whose disk hangs stays in its group."""
    plant.setattr(Lag, "ticked", lambda *_: None)


@_mutant("The worst member sets the pace", WAITS)
def slow_member_stays(plant: Planting) -> None:
    """A member leaves only if one write takes ten seconds."""
    plant.setattr(SicknessMachine, "ask", lambda self: self.lag.usual_seconds if self.is_hung else 0)


@_mutant("The worst member sets the pace", WAITS)
def flapping_member_returns_at_once(plant: Planting) -> None:
    """There is no probation."""
    plant.setattr(Record, "probation_seconds", 0)


@_mutant("The worst member sets the pace", WAITS)
def flapping_client_calls_at_once(plant: Planting) -> None:
    """A client at a node in a crash loop is not on probation."""
    plant.setattr(WaitingClients, "_must_wait", lambda self, node: False)


@_mutant("A majority runs, and waits", WAITS)
def nobody_gives_way(plant: Planting) -> None:
    """A node without a healthy member stays in the view, although its broken link keeps out one that has a member."""
    plant.setattr(GivingWay, "is_due", False)


@_mutant("A majority runs, and waits", "no alarm has refused")
def data_outgrows_the_disks(plant: Planting) -> None:
    """No alarm refuses growth."""
    plant.setattr(Budget, "is_full", lambda self, was_full=False: False)


@_mutant("A majority runs, and waits", "has no room for a checkpoint")
def start_needs_a_second_copy(plant: Planting) -> None:
    """A member that starts can only replace its log by a checkpoint beside it: it neither continues nor drops it."""

    async def never(*arguments: object) -> None:
        return None

    plant.setattr(LogReuse, "plan", never)
    plant.setattr(LogReuse, "is_superseded", never)


@_mutant("What is shown is lost", LOST)
def reads_do_not_wait_for_logs(plant: Planting) -> None:
    """A plain read shows an update that has been applied, but not logged."""
    plant.setattr(ReadGate, "is_durable", lambda self, seen: True)


@_mutant("A majority runs, and waits", WAITS)
def damaged_log_is_awaited(plant: Planting) -> None:
    """A member with a damaged log stops, and the others wait for it as long as its daemon runs."""

    def refuse(path: object) -> None:
        raise DamagedError(f"{path} is damaged")

    plant.setattr(recovery, "set_aside", refuse)
    plant.setattr(lobby, "PATIENCE_SECONDS", float("inf"))


@_mutant("A majority runs, and waits", WAITS)
def election_prevents_a_restart(plant: Planting) -> None:
    """An election counts as a state in memory, for which a node never gives up its view."""
    is_willing = LifecycleState.is_willing

    def elections(self: SiteServices) -> tuple[str, ...]:
        return tuple(group.name for group in self._site.all_groups() if "election" in group.name)

    plant.setattr(SiteServices, "_unlogged", elections)
    plant.setattr(LifecycleState, "is_willing", lambda self: is_willing(self) and not self.seen.site.unlogged)


@_mutant("A majority runs, and waits", WAITS)
def removed_nodes_still_count(plant: Planting) -> None:
    """A node gives up its view only for a majority of the list that it had at its start."""
    started, is_stranded = LifecycleMachine.started, LifecycleState.is_stranded

    def note_list(self: Any, *arguments: Any, **options: Any) -> object:
        effects = started(self, *arguments, **options)
        self.list_at_start = self.roster.listed
        return effects

    def is_stranded_by_that_list(self: Any) -> bool:
        with mock.patch.object(self.roster, "listed", self.list_at_start):
            return is_stranded(self)

    plant.setattr(LifecycleMachine, "started", note_list)
    plant.setattr(LifecycleState, "is_stranded", is_stranded_by_that_list)


@_mutant("A restart forgets a promise", TWO_LEADERS)
def full_restart_ignores_leases(plant: Planting) -> None:
    """If all voters start, they do not wait for the lease of a non-voter."""
    plant.setattr(LifecycleState, "may_pledge", lambda self: True)


@_mutant("A restart forgets a promise", TWO_LEADERS)
def any_restart_ignores_leases(plant: Planting) -> None:
    """A node that starts does not wait for the leases that it has granted."""
    plant.setattr(LifecycleState, "is_idle_for", lambda self, seconds: True)


@_mutant("A restart forgets a promise", "has bootstrapped a second cluster")
def proposed_list_survives(plant: Planting) -> None:
    """The list of a restarted cluster does not supersede one that was proposed before."""
    plant.setattr(discovery, "founding_list", lambda records, listed: listed)
    plant.setattr(discovery.DiscoveryMachine, "is_current", lambda self, invitation: True)


@_mutant("Two histories meet", WAITS)
def forced_quorum_keeps_the_era(plant: Planting) -> None:
    """A forced quorum leaves the list of nodes as it is."""
    plant.setattr(QuorumRecovery, "_ask_for_era", lambda self: None)


@_mutant("Two histories meet", "is handed out twice")
def revisions_ignore_the_era(plant: Planting) -> None:
    """After a restore, revisions continue from those of the backup."""
    plant.setattr(ToolStates, "begin_era", lambda self, era: None)


@_mutant(PROCEDURE, LOST)
def init_asks_only_join(plant: Planting) -> None:
    """``vsync member init`` does not look for restored data at nodes that were added."""

    async def none(*arguments: object) -> list[object]:
        return []

    plant.setattr(initialization, "_restored_elsewhere", none)


@_mutant(PROCEDURE, "has added itself again")
def removal_is_forgotten(plant: Planting) -> None:
    """A removed node with an empty data directory counts as a new one."""
    plant.setattr(NodeChanges, "_remember_removal", lambda self, address: None)


@_mutant(PROCEDURE, LOST)
def recovery_is_forced_beside_the_latest_log(plant: Planting) -> None:
    """``vsync force-recovery`` does not look at the nodes without a member."""
    plant.setattr(DataGuard, "latest_logs", lambda self: {})
