"""State transfer: a joiner gets the state of its first view, then all later events, whatever fails.

The rules are the events of the groups, and the faults. Most faults are aimed at a transfer that is in progress.

Spec: StateTransfer.
"""

from __future__ import annotations

from collections.abc import Iterator
from functools import partial

from hypothesis import strategies as st
from hypothesis.stateful import initialize
from msgspec.structs import replace

from models.protocols.state_transfer.cluster import STRANGER, Cluster
from models.protocols.state_transfer.service import Join
from models.search.step_rules import require_refusal
from models.search.stepping import SPEEDS, STOPS, Step, move
from vsync.errors import LocalProtocolError, RemoteProtocolError
from vsync.messages import BlockReceived, StateAsked, StateBlock, StateDeclined, TransferDone, TransferPacket
from vsync.protocols.state_transfer import Limits
from vsync.types import Address, View

GROUPS_MAX = 3
MEMBERS_MAX = 5
STATE_BYTES_MAX = 2000
VICTIMS = st.sampled_from(("a donor", "a sending donor", "a sending donor", "the elders", "a joiner", "any"))


class StateTransferSearch(Cluster):
    """Processes join several groups, while members leave or crash, sites fail and bulk channels break."""

    protocols = ("StateTransfer",)
    steps = 15
    runs, runs_in_verify, long_runs = 260, 68, 1000
    hard_situations = (
        "a state is lost",
        "a join is undone",
        "a former member is the donor",
        "a former member declines",
        "a joiner starts over with another donor",
        "a block of an earlier donor is late",
    )

    @initialize(
        sites=st.sampled_from((3, 4, 2, 4)),
        window=st.integers(1, 3),
        bulk=st.sampled_from((1000, 1, 9, 12, 1000)),
        groups=st.integers(1, 3),
        founders=st.integers(1, 3),
        updates=st.sampled_from((0, 2, 4, 6)),
        speeds=SPEEDS,
        stop=STOPS,
    )
    def bootstrap(
        self, sites: int, window: int, bulk: int, groups: int, founders: int, updates: int, speeds: bytes, stop: int
    ) -> None:
        """Start sites with one process each; some of them create a group. States of ``bulk`` bytes are large."""
        self.set_speeds(speeds, stop)
        sizes = {"piece_bytes_max": 4, "bulk_piece_bytes_max": 6, "state_bytes_max": STATE_BYTES_MAX}
        self.step_rules.limits = Limits(window=window, bulk_bytes_min=bulk, **sizes)
        for number in range(1, sites + 1):
            self.start_site(Address(number, 1))
        for first in range(min(groups, sites)):
            self.service.create(*sorted(self.service.running)[first : first + founders])
        self.service.multicast(*self.service.views, updates=updates)

    def await_blocks(self) -> list[Join]:
        """Proceed until the first block is in flight to a joiner, or else a later one. Returns such joiners."""
        has_some = self.one_in(2)
        self.add_members()

        def receivers() -> list[Join]:
            packets = (packet for channel in self.channels.packets.values() for packet in channel)
            expecting = {(p.joiner, p.group) for p in packets if isinstance(p, StateBlock)}.union(self.bulk)
            return [join for join in self.joiners() if join[:2] in expecting and (join in self.blocks) == has_some]

        self.choices.extend([*self.choices] * 2)  # that may take long
        self.proceed(until=receivers)
        return receivers()

    def victims(self, whom: str) -> tuple[Address, list[Address]]:
        """Choose a group, and the members of it that a fault strikes."""
        joiners = (whom == "a sending donor" and self.await_blocks()) or self.joiners()
        if whom == "any" or not joiners:
            group = self.pick(self.service.living() or [self.new_group()])
            return group, [self.pick(self.service.views[group].members)]
        joiner, group, _ = self.pick(joiners)
        elders = self.service.elders(joiner, group, self.service.views[group].id)
        return group, {"the elders": elders, "a joiner": [joiner]}.get(whom, elders[:1])

    def enabled(self) -> Iterator[Step]:
        yield from super().enabled()
        if not self.is_calm and len(self.joiners()) < 2:
            yield (self.add_members,)

    # -- Rules: the groups ----------------------------------------------------------------------

    @move(count=st.integers(1, 3), with_state=st.sampled_from((True, True, True, False)))
    def join(self, count: int, with_state: bool) -> None:
        """Processes join in one view, and may be waiting for other states."""
        self.add_members(count, with_state=with_state)

    def add_members(self, count: int = 1, *, with_state: bool = True) -> None:
        """New or running processes join a group. If it is large, another leaves in that view."""
        living = self.service.living() or [self.new_group()]
        members, joiners = self.service.views[group := self.pick(living)].members, list[Address]()
        for _ in range(count):
            outsiders = sorted(self.service.running.difference(members, joiners))
            joiners.append(self.pick(outsiders) if len(outsiders) > 1 else self.start_process())
        gone = [self.pick(members)] if len(members) >= MEMBERS_MAX else []
        self.service.add(group, *joiners, with_state=with_state, gone=gone)
        if self.one_in(2):
            self.service.multicast(group, self.pick(living))

    @move(configures=st.booleans())
    def update(self, configures: bool) -> None:
        """Members multicast to one or two groups, and may configure one."""
        if living := self.service.living():
            self.service.multicast(self.pick(living), self.pick(living))
            if configures:
                self.service.configure(self.pick(living))

    @move()
    def create(self) -> None:
        """Processes create a group. Another joins it, whose site may be far ahead of theirs."""
        if len(self.service.living()) < GROUPS_MAX:
            group, joiner = self.new_group(), self.start_process()
            self.service.add(group, joiner)
            self.hear(joiner.at, len(self.service.events))

    def new_group(self) -> Address:
        running = sorted(self.service.running) or [self.start_process()]
        group = self.service.create(*dict.fromkeys(self.pick(running) for _ in range(3)))
        self.service.multicast(group, updates=3)
        return group

    @move(leaves=st.booleans())
    def join_several(self, leaves: bool) -> None:
        """A process joins all groups, which change meanwhile. It may leave one while it still waits."""
        service = self.service
        if len(service.living()) < 2:
            self.new_group()
        process, groups = self.start_process(), service.living()[:: self.pick((1, -1))]
        for group in groups:
            service.add(group, process, with_state=not self.one_in(4))
        for group in groups:
            service.multicast(group)
            service.configure(group)
        service.multicast(*groups)
        self.hear(process.at, len(service.events))
        if self.one_in(2):  # a later state arrives before the first
            self.slow_group = groups[0]
            self.proceed(until=lambda: any(b.joiner == process and b.number == b.total for b in self.blocks.values()))
            self.slow_group = None
        if leaves and (groups := [g for g in groups if process in service.views[g].members]):
            service.remove(self.pick([groups[0], *groups]), process)
            self.hear(process.at, len(service.events))

    @move(whom=VICTIMS, returns=st.booleans())
    def leave(self, whom: str, returns: bool) -> None:
        """Members leave a group, and one may join it again at once."""
        group, victims = self.victims(whom)
        self.service.remove(group, *victims)
        if returns and self.service.views[group].members and self.service.running.intersection(victims[:1]):
            self.service.add(group, victims[0])

    @move(returns=st.booleans())
    def abandon(self, returns: bool) -> None:
        """A joiner leaves while blocks are in flight, and may join again at once."""
        for joiner, group, _ in self.await_blocks()[:1]:
            self.service.remove(group, joiner)
            if returns and self.service.views[group].members:
                self.service.multicast(group)
                self.service.add(group, joiner)
            self.hear(joiner.at, len(self.service.events))

    # -- Rules: faults --------------------------------------------------------------------------

    @move(whom=VICTIMS)
    def crash(self, whom: str) -> None:
        """Processes crash.  Spec: StateTransfer!Crash."""
        for process in self.victims(whom)[1]:
            if process in self.service.running:
                self.crash_process(process)

    @move(joins=st.integers(1, 3), has_left=st.booleans())
    def crash_while_saving(self, joins: int, has_left: bool) -> None:
        """The oldest member of a group has been asked for several states, hands over some of them, and crashes."""
        service = self.service
        if groups := [group for group in service.living() if service.views[group].members[0] in service.running]:
            group = self.pick(groups)
            process, *others = service.views[group].members
            if self.one_in(2):
                service.remove(group, *others)
            for _ in range(joins):
                service.add(group, self.start_process())
            if has_left:
                service.remove(group, process)
            self.hear(process.at, len(service.events))
            for taken in [taken for taken in self.unhanded if taken.process == process and self.one_in(2)]:
                self.hand_over(taken)
            self.crash_process(process)

    @move()
    def replace_donor(self) -> None:
        """A donor's site crashes, and its blocks arrive when the joiner has asked the next elder."""
        for join in self.await_blocks()[:1]:
            if (site := self.donor_site(join)) and site in self.sites:
                self.stop_site(site)
                self.slow_site = site
                self.start_site(Address(site.site, site.incarnation + 1))
                self.proceed(until=lambda: not self.slow_site)

    @move(whom=VICTIMS, restarts=st.booleans())
    def crash_site(self, whom: str, restarts: bool) -> None:
        """A site crashes, and its last packets are lost.  Spec: StateTransfer!Crash, Lose."""
        for site in [p.at for p in self.victims(whom)[1] if p.at in self.sites][:1]:
            self.stop_site(site)
            self.lose_last_packets(self.channels, site)
            self.bulk = {key: blocks for key, blocks in self.bulk.items() if blocks[-1][0] != site}
            if restarts or len(self.sites) < 3:
                self.start_site(Address(site.site, site.incarnation + 1))

    @move(kept=st.booleans())
    def break_bulk(self, kept: bool) -> None:
        """The bulk channels break, even after their end. The blocks may be lost.  Spec: StateTransfer!Break."""
        self.await_blocks()
        ended = [(p, group) for (p, group, _), block in self.blocks.items() if block.number == block.total]
        for process, group in dict.fromkeys([*self.bulk, *(each for each in ended if each[0].at in self.sites)]):
            self.bulk.pop((process, group), None)
            blocks = "keeps" if kept else "loses"
            self.history.add("the bulk channel for {} in {} breaks, and it {} its blocks", process, group, blocks)
            if not kept:
                self.step_rules.loses_blocks(process, group)
            self.carry_out(process.at, self.sites[process.at].bulk_broken(process, group, kept=kept))

    @move(speeds=SPEEDS, stop=STOPS)
    def change_speeds(self, speeds: bytes, stop: int) -> None:
        """What was slow may now be fast."""
        self.set_speeds(speeds, stop)

    @move()
    def give_invalid_input(self) -> None:
        """A packet that no correct site sends is refused, and so is a wrong call. That changes nothing."""
        if not self.checks_steps:
            return
        for taken in self.unhanded[:1]:
            process, group, view = taken.process, taken.group, taken.view
            joiners = self.step_rules.younger_joiners(process, group, view)
            if any(self.guarantees.waits(process.at, p, group, view) for p in joiners):
                call = partial(self.sites[process.at].state_taken, process, group, view, (b"1", bytes(STATE_BYTES_MAX)))
                sentence = "{} takes a state of more than state_bytes_max bytes"
                require_refusal("StateTransferMachine.state_taken", LocalProtocolError, call, sentence, process.at)
        for joiner, group, view in self.joiners()[:2]:
            known = self.service.heard[joiner.at].views.get(group)
            if known and known.id >= view:
                self.refuse_packets(joiner, group, view)
                sharing, following = (
                    frozenset(self.service.view(group, known.id).since),
                    replace(known, id=known.id + 1),
                )
                skipped, machine = View(id=known.id + 2, members=known.members), self.sites[joiner.at]
                for views in (skipped, known, sharing), (skipped, following, sharing), (following, known, frozenset()):
                    call = partial(machine.group_view_installed, group, *views, self.service.running)
                    sentence = "{} is in view {} of {}, and takes view {} after view {} with_state={}"
                    values = joiner.at, known.id, group, views[0].id, views[1].id, views[2]
                    source = "StateTransferMachine.group_view_installed"
                    require_refusal(source, LocalProtocolError, call, sentence, *values)

    def refuse_packets(self, joiner: Address, group: Address, view: int) -> None:
        machine = self.sites[joiner.at]
        donor, other = next(iter(self.service.view(group, view).since)), STRANGER.process(1)
        block = StateBlock(group=group, view=view, joiner=joiner, number=1, total=1, origin=0, data=b"")
        invalid: list[tuple[Address, TransferPacket]] = [
            (STRANGER, block),
            (donor.at, replace(block, joiner=other)),
            (donor.at, replace(block, number=2)),
            (donor.at, replace(block, number=0)),
            (STRANGER, TransferDone(group=group, view=view, joiner=joiner)),
            (STRANGER, TransferDone(group=group, view=0, joiner=other)),
        ]
        for who in (joiner, other):
            invalid += [
                (STRANGER, StateAsked(group=group, view=view, joiner=who, donor=who, next=0)),
                (STRANGER, BlockReceived(group=group, view=view, joiner=who, donor=who, next=1)),
                (STRANGER, StateDeclined(group=group, view=view, joiner=who, donor=who, left=view)),
            ]
        calls = [(partial(machine.packet_received, q, packet, {group}), packet, q) for q, packet in invalid]
        transfer = self.step_rules.transfers[joiner, group, view]
        asked = transfer.request
        if asked and 0 < transfer.has < transfer.total and self.service.stays(joiner.at, asked.donor, group, view):
            shorter = replace(block, total=transfer.total - 1, transfer=asked.transfer)
            calls.append((partial(machine.bulk_received, shorter), shorter, asked.donor.at))
        for call, packet, q in calls:
            sentence = "{} takes {} from {}, which no correct site sends"
            require_refusal("StateTransferMachine.check", RemoteProtocolError, call, sentence, joiner.at, packet, q)
