"""State transfer: a joiner gets the state of its first view, then all later events, whatever fails.

This module has the faults and the calls. Most faults are aimed at a transfer that is in progress. The sites, their
groups and the guarantees are in `membership.shared_states`, and the rules for each step in `membership.transfer_rules`.

Spec: StateTransfer.
"""

from __future__ import annotations

from collections.abc import Iterator

from hypothesis import strategies as st
from hypothesis.stateful import initialize
from msgspec.structs import replace

from vsync.effects import Reconfigure
from vsync.errors import LocalProtocolError, RemoteProtocolError
from vsync.messages import BlockReceived, StateAsked, StateBlock, StateDeclined, TransferDone
from vsync.protocols.state_transfer import Limits
from vsync.types import Address, View
from vsync_dev.machines.state_transfer.guarantees import Membership
from vsync_dev.machines.state_transfer.step_rules import Join, TransferRules
from vsync_dev.machines.stepping import SPEEDS, STOPS, Step, move

GROUPS_MAX = 3
MEMBERS_MAX = 5
STATE_BYTES_MAX = 2000
VICTIMS = st.sampled_from(("a donor", "a sending donor", "a sending donor", "the elders", "a joiner", "any"))


class StateTransferSearch(TransferRules):
    """Processes join several groups, while members leave or crash, sites fail and bulk channels break."""

    protocols = ("StateTransfer",)
    steps = 15
    runs, runs_in_verify, long_runs = 150, 60, 600
    hard_situations = (
        "a state is lost",
        "a join is undone",
        "a former member is the donor",
        "a former member declines",
        "a joiner starts over with another donor",
        "a block of an earlier donor is late",
        "two processes of a site wait",
    )

    def __init__(self) -> None:
        super().__init__()
        self.slow_group: Address | None = None  # for now, its members hand over no state
        self.slow_sites: set[Address] = set()  # they have crashed, and their last packets are very late

    @initialize(
        sites=st.sampled_from((3, 4, 2, 4)),
        window=st.integers(1, 3),
        bulk=st.sampled_from((1000, 1, 9, 12, 1000)),
        groups=st.integers(1, 3),
        founders=st.integers(1, 3),
        updates=st.integers(0, 4),
        speeds=SPEEDS,
        stop=STOPS,
    )
    def bootstrap(
        self,
        sites: int,
        window: int,
        bulk: int,
        groups: int,
        founders: int = 1,
        updates: int = 0,
        speeds: bytes = b"\0",
        stop: int = 1,
    ) -> None:
        """Start sites with one process each; some of them create a group."""
        self.set_speeds(speeds, stop)
        self.limits = Limits(
            window=window,
            bulk_bytes_min=bulk,
            piece_bytes_max=4,
            bulk_piece_bytes_max=6,
            state_bytes_max=STATE_BYTES_MAX,
        )
        for number in range(1, sites + 1):
            self.start_site(Address(number, 1))
        for first in range(min(groups, sites)):
            self.create_group(*self.running()[first : first + founders])
        self.multicast((*self.views,), updates)

    def living(self) -> list[Address]:
        return [group for group, view in self.views.items() if view.members]

    def joiners(self) -> list[Membership]:
        """The running members that have yet to get their state."""
        lasts = [history[-1] for history in self.histories.values()]
        sharing = [(p, last.group, view) for last in lasts for p, view in last.since.items() if view > 1]
        return [(p, g) for p, g, view in sharing if not self.joins[g, p, view].has_begun and self.runs_still(p)]

    def present_join(self, process: Address, group: Address) -> Join:
        return self.joins[group, process, self.histories[group][-1].since[process]]

    def receivers(self) -> list[Membership]:
        """The joiners to which blocks have been sent, and that lack some."""
        joins = {joiner: self.present_join(*joiner) for joiner in self.joiners()}
        return [
            joiner for joiner, join in joins.items() if join.request and join.has < join.total[join.request.donor.at]
        ]

    def victims(self, whom: str) -> list[Membership]:
        """Choose the members that a fault strikes."""
        if whom == "a sending donor":
            self.proceed(until=self.receivers)
        joiners = (whom == "a sending donor" and self.receivers()) or self.joiners()
        if whom == "any" or not joiners:
            members = [(p, group) for group, view in self.views.items() for p in view.members]
            return [self.pick(members)] if members else []
        joiner, group = self.pick(joiners)
        sharing = [*self.histories[group][-1].since]
        elders = sharing[: sharing.index(joiner)]
        return [(p, group) for p in {"the elders": elders, "a joiner": [joiner]}.get(whom, elders[:1])]

    # -- The steps of the network, the processes and the service below --------------------------

    def enabled(self) -> Iterator[Step]:
        joiners = self.joiners()
        requests = [self.present_join(*joiner).request for joiner in joiners] if self.slow_sites else []
        late = self.slow_sites & {request.donor.at for request in requests if request} if not self.is_calm else ()
        for site in self.behind():
            yield self.catch_up, site
        for ends, packets in self.channels.packets.items():
            if packets and ends[0] not in late:
                yield self.take, *ends
        for key, blocks in self.bulk.items():
            if blocks[0][0] not in late:
                yield self.take_in_bulk, *key
        for process in dict.fromkeys(
            taken.asked.process for taken in self.unhanded() if taken.asked.group != self.slow_group
        ):
            yield self.hand_over, process
        for key in self.unwelcomed:
            yield self.welcome, *key
        for group, view in self.views.items():
            if not all(map(self.runs_still, view.members)):
                yield self.notice, group
        if not self.is_calm and len(joiners) < 2:
            yield (self.add_members,)

    def catch_up(self, site: Address) -> None:
        self.hear_more(site, self.pick((4, 1, 2)))

    def hand_over(self, process: Address) -> None:
        """A process hands over one of the states that it has taken. A former member may refuse to."""
        owed = [taken for taken in self.unhanded() if taken.asked.process == process]
        taken, place = self.pick(owed), self.sites[process.at]
        group = taken.asked.group
        if process not in place.views[group].members and not place.due[process] and self.one_in(2):
            for each in owed:
                each.is_withheld = each.asked.group == group
            self.step(process.at, lambda: place.machine.state_withheld(process, group))
        else:
            self.hand_over_one(taken)

    def notice(self, group: Address) -> None:
        """A view excludes the crashed members."""
        self.exclude(group, [p for p in self.views[group].members if not self.runs_still(p)])

    def add_members(self, count: int = 1, *, with_state: bool = True) -> None:
        """New or running processes join a group, or create one. If the group is large, others leave in that view."""
        living, joiners = self.living(), []
        group = self.pick(living) if living else None
        members = self.views[group].members if group else ()
        for _ in range(count):
            outsiders = [p for p in self.running() if p not in members and p not in joiners]
            joiners.append(self.pick(outsiders) if len(outsiders) > 1 else self.start(self.pick([*self.sites])))
        if group is None:
            self.create_group(*joiners)
            self.multicast((*self.living(),), 2)
            return
        gone = [self.pick(members)] if len(members) >= MEMBERS_MAX else []
        self.take_in(group, (*joiners,), with_state=with_state, gone=gone)
        if self.one_in(2):
            self.multicast((*dict.fromkeys((group, self.pick(living))),), 1)

    # -- Rules: the groups ----------------------------------------------------------------------

    @move(count=st.integers(1, 3), with_state=st.sampled_from((True, True, True, False)))
    def join(self, count: int, with_state: bool) -> None:
        """Processes join in one view, and may be waiting for other states.  Spec: StateTransfer!Order."""
        self.add_members(count, with_state=with_state)

    @move(configures=st.booleans())
    def update(self, configures: bool) -> None:
        """Members multicast to one or two groups, and may configure one.  Spec: StateTransfer!Order."""
        if living := self.living():
            self.multicast((*dict.fromkeys((self.pick(living), self.pick(living))),), 1)
            if configures:
                self.events.append(Reconfigure(group=self.pick(living), key="key", value=str(len(self.events))))

    @move()
    def create(self) -> None:
        """Processes create a group. Another joins it, whose site may be far ahead of theirs."""
        if len(self.living()) < GROUPS_MAX:
            group, joiner = self.new_group(), self.start(self.pick([*self.sites]))
            self.take_in(group, (joiner,))
            self.hear_more(joiner.at, len(self.events))

    def new_group(self) -> Address:
        running = self.running() or [self.start(self.pick([*self.sites]))]
        self.create_group(*dict.fromkeys(self.pick(running) for _ in range(3)))
        self.multicast((group := self.living()[-1],), 3)
        return group

    @move(leaves=st.booleans())
    def join_several(self, leaves: bool) -> None:
        """A process joins all groups, which change meanwhile. It may leave one while it still waits."""
        if len(self.living()) < 2:
            self.new_group()
        process, groups = self.start(self.pick([*self.sites])), self.living()
        groups = groups[::-1] if self.one_in(2) else groups
        for group in groups:
            self.take_in(group, (process,), with_state=not self.one_in(4))
        for group in groups:
            self.multicast((group,), 1)
            self.events.append(Reconfigure(group=group, key="key", value=str(len(self.events))))
        self.multicast((*groups,), 1)
        self.hear_more(process.at, len(self.events))
        if self.one_in(2):
            members, self.slow_group = self.sites[process.at].machine.members, groups[0]
            self.proceed(
                until=lambda: any((g, process) in members and members[g, process].all_received for g in groups)
            )
            self.slow_group = None
        if leaves and (groups := [g for g in groups if process in self.views[g].members]):
            self.exclude(self.pick([groups[0], *groups]), [process])
            self.hear_more(process.at, len(self.events))

    @move(whom=VICTIMS, returns=st.booleans())
    def leave(self, whom: str, returns: bool) -> None:
        """Members leave a group, and one may join it again at once.  Spec: StateTransfer!Order."""
        if victims := self.victims(whom):
            process, group = victims[0]
            self.exclude(group, [p for p, _ in victims])
            if returns and self.views[group].members and self.runs_still(process):
                self.take_in(group, (process,))

    # -- Rules: faults --------------------------------------------------------------------------

    @move(whom=VICTIMS)
    def crash(self, whom: str) -> None:
        """Processes crash.  Spec: StateTransfer!Crash."""
        for process, _ in self.victims(whom):
            self.crash_process(process)

    @move(joins=st.integers(1, 3), has_left=st.booleans())
    def crash_while_saving(self, joins: int, has_left: bool) -> None:
        """The oldest member of a group has been asked for several states, hands over some of them, and crashes."""
        if not (groups := [group for group in self.living() if self.runs_still(self.views[group].members[0])]):
            return
        group = self.pick(groups)
        process = self.views[group].members[0]
        for _ in range(joins):
            self.take_in(group, (self.start(self.pick([*self.sites])),))
        if has_left:
            self.exclude(group, [process])
        self.hear_more(process.at, len(self.events))
        for taken in self.unhanded():
            if taken.asked.process == process and self.one_in(2):
                self.hand_over_one(taken)
        self.crash_process(process)

    def crash_process(self, process: Address) -> None:
        if self.runs_still(process):
            self.stop(process)
            self.step(process.at, lambda: self.sites[process.at].machine.process_crashed(process))

    @move(whom=st.just("a sending donor") | VICTIMS, packets=st.sampled_from(("lost", "late")), restarts=st.booleans())
    def crash_site(self, whom: str, packets: str, restarts: bool) -> None:
        """A site crashes. Its last packets are lost, or arrive when nobody waits for it.  Spec: StateTransfer!Lose."""
        for site in [p.at for p, _ in self.victims(whom) if p.at in self.sites][:1]:
            self.stop_site(site)
            if packets == "late":
                self.slow_sites = {site}
            else:
                self.lose_last_packets(self.channels, site)
                self.bulk = {key: blocks for key, blocks in self.bulk.items() if blocks[-1][0] != site}
            self.agree_on_sites()
            if restarts or len(self.sites) < 3:
                self.start_site(Address(site.site, site.incarnation + 1))

    @move(kept=st.booleans())
    def break_bulk(self, kept: bool) -> None:
        """The bulk channels break, even after their end. The blocks may be lost.  Spec: StateTransfer!Break."""
        self.proceed(until=lambda: self.bulk and self.receivers())
        self.keeps_blocks = kept
        for process, group in [*self.bulk]:
            del self.bulk[process, group]
            self.step(process.at, lambda p=process, g=group: self.sites[p.at].machine.bulk_broken(p, g, kept=kept))  # type: ignore[misc]
        self.keeps_blocks = None
        for (group, process, view), join in self.joins.items():
            if (join.has_begun or join.has == join.expects > 0) and self.runs_still(process):
                place = self.sites[process.at]
                if self.stays(process.at, process, group, view):
                    self.require(not place.machine.bulk_broken(process, group, kept=kept), "a late break is ignored")

    @move(speeds=SPEEDS, stop=STOPS)
    def change_speeds(self, speeds: bytes, stop: int) -> None:
        """What was slow may now be fast."""
        self.set_speeds(speeds, stop)

    @move()
    def give_invalid_input(self) -> None:
        """A packet that no correct site sends is refused, and so is a wrong call. That changes nothing."""
        for taken in self.unhanded()[:1]:
            process, group, view = taken.asked.process, taken.asked.group, taken.asked.view
            if self.waiting_joiners(process.at, self.view(group, view))[-1:] not in ([], [process]):
                state_taken, blocks = self.sites[process.at].machine.state_taken, (b"1", bytes(STATE_BYTES_MAX))
                self.must_refuse(LocalProtocolError, state_taken, process, group, view, blocks)
        for joiner, group in self.joiners()[:2]:
            view, place = self.histories[group][-1].since[joiner], self.sites[joiner.at]
            if group in place.views and place.views[group].id >= view:
                self.refuse_packets(joiner, group, view)
                known, installed = place.views[group], place.machine.group_view_installed
                sharing, following = frozenset(self.view(group, known.id).since), replace(known, id=known.id + 1)
                skipped = View(id=known.id + 2, members=known.members)
                for views in (
                    (skipped, known, sharing),
                    (skipped, following, sharing),
                    (following, known, frozenset()),
                ):
                    self.must_refuse(LocalProtocolError, installed, group, *views, place.running)

    def refuse_packets(self, joiner: Address, group: Address, view: int) -> None:
        machine, join, stranger = self.sites[joiner.at].machine, self.joins[group, joiner, view], Address(9, 1)
        donor, other = next(iter(self.view(group, view).since)), stranger.process(1)
        block = StateBlock(group=group, view=view, joiner=joiner, number=1, total=1, origin=0, data=b"")
        invalid = [
            (stranger, block),
            (donor.at, replace(block, joiner=other)),
            (donor.at, replace(block, number=2)),
            (donor.at, replace(block, number=0)),
            (stranger, TransferDone(group=group, view=view, joiner=joiner)),
            (stranger, TransferDone(group=group, view=0, joiner=other)),
        ]
        for who in (joiner, other):
            invalid += [
                (stranger, StateAsked(group=group, view=view, joiner=who, donor=who, next=0)),
                (stranger, BlockReceived(group=group, view=view, joiner=who, donor=who, next=1)),
                (stranger, StateDeclined(group=group, view=view, joiner=who, donor=who, left=view)),
            ]
        if join.request and 0 < join.has < join.expects and machine.members[group, joiner].donor == join.request.donor:
            shorter = replace(block, total=join.expects - 1, transfer=join.request.transfer)
            invalid.append((join.request.donor.at, shorter))
            self.must_refuse(RemoteProtocolError, machine.bulk_received, shorter)
        for sender, packet in invalid:
            self.must_refuse(RemoteProtocolError, machine.packet_received, sender, packet, {group})
