"""The rules of state transfer for each step: what a packet may say, and what must have happened by now.

A wrong step breaks one of these at once. It breaks a guarantee (`shared_states`) only if the right site fails next.

Spec: StateTransfer.
"""

from __future__ import annotations

from collections import Counter, defaultdict

from attrs import define, field

from vsync.effects import ForProcess, GiveState, InstallView, OpenBulk, SendToSite, StateLost, TakeState, TransferEffect
from vsync.messages import BlockReceived, StateAsked, StateBlock, StateDeclined, TransferDone, TransferPacket
from vsync.types import Address
from vsync_dev.machines.groups.directory import NO_VIEW
from vsync_dev.machines.state_transfer.guarantees import GroupView, SharedStates


@define
class Join:
    """What the packets have shown of one join."""

    # At the joiner.
    request: StateAsked | None = None
    has: int = 0  # how many blocks
    has_acknowledged: int = 0
    expects: int = 0
    has_begun: bool = False
    is_given: bool = False
    declined: set[Address] = field(factory=set)
    told_done: set[Address] = field(factory=set)
    # At the site of each donor.
    served: dict[Address, StateAsked] = field(factory=dict)
    knows_done: set[Address] = field(factory=set)
    acknowledged: Counter[Address] = field(factory=Counter)
    sent: Counter[Address] = field(factory=Counter)
    total: Counter[Address] = field(factory=Counter)


class TransferRules(SharedStates):
    """Follows each join through its packets."""

    def __init__(self) -> None:
        super().__init__()
        self.joins: dict[tuple[Address, Address, int], Join] = defaultdict(Join)  # by group, joiner and view
        self.open_requests: list[StateAsked] = []  # they have arrived, and may lack their answer
        self.keeps_blocks: bool | None = None  # while a bulk channel breaks

    def join_of(self, packet: TransferPacket) -> Join:
        return self.joins[packet.group, packet.joiner, packet.view]

    def stays(self, site: Address, process: Address, group: Address, view: int) -> bool:
        """Whether a member of this view has been one ever since, as far as the site knows."""
        known = self.sites[site].views.get(group)
        since = self.view(group, max(view, known.id if known else 0)).since
        return process in since and since[process] <= view

    def elders(self, packet: TransferPacket) -> list[Address]:
        sharing = [*self.view(packet.group, packet.view).since]
        return sharing[: sharing.index(packet.joiner)]

    def waiting_joiners(self, site: Address, event: GroupView) -> list[Address]:
        """The joiners of a view that have no state yet, and have not left as far as the site knows."""
        group, view = event.group, event.view.id
        joiners = [p for p, since in event.since.items() if since == view > 1]
        return [p for p in joiners if self.stays(site, p, group, view) and not self.joins[group, p, view].has_begun]

    # -- Inputs ---------------------------------------------------------------------------------

    def take(self, source: Address, to: Address) -> None:
        packet = self.channels.packets[source, to][0]
        join = self.join_of(packet)
        match packet:
            case StateAsked(next=next):
                join.served[to], join.acknowledged[to], join.sent[to] = packet, next, next
                self.open_requests.append(packet)
            case BlockReceived(next=next):
                join.acknowledged[to] = next
            case StateBlock():
                self.block_arrives(packet)
            case StateDeclined(donor=donor):
                join.declined.add(donor)
            case TransferDone():
                join.knows_done.add(to)
        super().take(source, to)
        if isinstance(packet, BlockReceived) and self.stays(to, packet.joiner, packet.group, packet.view):
            is_full = join.sent[to] >= min(packet.next + self.limits.window, join.total[to])
            self.require(is_full, "the window is used", packet)

    def take_in_bulk(self, process: Address, group: Address) -> None:
        self.block_arrives(self.bulk[process, group][0][1])
        super().take_in_bulk(process, group)

    def block_arrives(self, block: StateBlock) -> None:
        join = self.join_of(block)
        if join.request and (block.transfer, block.number) == (join.request.transfer, join.has + 1):
            join.has, join.expects = block.number, block.total
        elif join.request and block.transfer != join.request.transfer:
            self.situations.add("a block of an earlier donor is late")

    # -- Effects --------------------------------------------------------------------------------

    def carry_out(self, site: Address, effect: TransferEffect) -> None:
        if isinstance(effect, TakeState | GiveState | StateLost | ForProcess):
            self.require(self.runs_still(effect.process), "a process that has crashed is told nothing", effect)
        match effect:
            case SendToSite(to=to, payload=packet):
                assert isinstance(packet, TransferPacket)
                self.require(to != site, "a site sends nothing to itself", effect)
                self.check_packet(site, to, packet)
            case OpenBulk(to=to, blocks=blocks, from_block=first):
                is_rest = (first, blocks[-1].number) == (blocks[0].number, blocks[0].total)
                self.require(is_rest, "a bulk channel takes all remaining blocks", effect)
                self.require(effect.process == blocks[0].joiner and to == effect.process.at, "it is for their joiner")
                for block in blocks if to != site else ():
                    self.check_block(site, block, is_bulk=True)
            case TakeState():
                self.check_snapshot(site, effect)
            case GiveState(process=p, group=group, view=view) | StateLost(process=p, group=group, view=view):
                join, due = self.joins[group, p, view], self.sites[site].due[p]
                self.require(not join.has_begun, "a joiner gets one state", effect)
                join.has_begun, join.is_given = True, isinstance(effect, GiveState)
                joining = InstallView(view=self.view(group, view).view, group=group)
                self.require(
                    not due or due[0].effect.effect == joining, "the state comes right before its view", effect
                )
                self.require((p, group) not in self.unwelcomed, "the state comes after the welcome", effect)
            case ForProcess(process=p, effect=InstallView(view=seen, group=Address() as group)):
                self.check_view(site, p, self.view(group, seen.id))
            case _:
                pass
        super().carry_out(site, effect)

    def check_snapshot(self, site: Address, asked: TakeState) -> None:
        process, group, view = asked.process, asked.group, asked.view
        event = self.view(group, view)
        sharing = [*event.since]
        joiners = {p for p in sharing[sharing.index(process) + 1 :] if event.since[p] == view}
        self.require(joiners, "a snapshot is for a younger joiner", asked)
        self.require(all(taken.asked != asked for taken in self.taken), "a snapshot is taken once", asked)
        self.require(not self.joins[group, process, view].is_given, "a joiner passes on the state that it got", asked)
        first = {*self.sites[site].machine.first_asked_by(process, group, view)}
        is_right = joiners.intersection(self.waiting_joiners(site, event)) <= first <= joiners
        self.require(is_right if process == sharing[0] else not first, "the oldest member is asked first", asked, first)

    def check_view(self, site: Address, process: Address, event: GroupView) -> None:
        """Check what must have happened before a process sees a view."""
        group, view = event.group, event.view.id
        waiting = self.waiting_joiners(site, event)
        self.require(process not in waiting, "a joiner gets its state before its first view", process, event)
        has_to_take = (process, group) in self.states and not self.joins[group, process, view].is_given
        if has_to_take and any(event.view.rank(p) > event.view.rank(process) for p in waiting):
            asked = TakeState(process=process, group=group, view=view)
            self.require(any(taken.asked == asked for taken in self.taken), "each elder takes a snapshot", asked)

    # -- Packets --------------------------------------------------------------------------------

    def check_packet(self, site: Address, to: Address, packet: TransferPacket) -> None:
        join = self.join_of(packet)
        if isinstance(packet, StateAsked | BlockReceived):
            waits = self.runs_still(packet.joiner) and self.stays(site, packet.joiner, packet.group, packet.view)
            self.require(waits and not join.has_begun, "only a running member without a state asks for one", packet)
        match packet:
            case StateAsked():
                self.check_request(site, join, packet)
            case BlockReceived(next=next):
                is_new = join.has_acknowledged < next == join.has < join.expects
                self.require(is_new, "each block but the last is acknowledged, once", packet)
                join.has_acknowledged = next
            case StateBlock():
                self.check_block(site, packet, is_bulk=False)
            case StateDeclined(donor=donor, left=left):
                self.situations.add("a former member declines")
                request = join.served.pop(site, None)
                self.require(request and request.donor == donor, "a request is declined once", packet)
                has_left = not self.stays(site, donor, packet.group, packet.view)
                self.require(has_left, "only a former member declines", packet)
                later = self.histories[packet.group][packet.view :]
                first = [event.view.id for event in later if donor not in event.since][:1]
                self.require([left] == first, "it names the first view without it", packet)
            case TransferDone():
                self.require(to not in join.told_done, "each site is told once that a joiner is done", packet)
                keepers = [p.at for p in self.elders(packet) if p not in join.declined]
                self.require(to in keepers, "only the sites that may keep a snapshot for it are told that", packet)
                join.told_done.add(to)

    def check_request(self, site: Address, join: Join, packet: StateAsked) -> None:
        sites, elders, before = self.sites[site].sites, self.elders(packet), join.request
        for older in elders[: elders.index(packet.donor)]:
            has_left = not self.stays(site, older, packet.group, packet.view)
            has_nothing = older in join.declined or older.at not in sites - {site}
            self.require(has_left and has_nothing, "the oldest is asked first, even one that has left", packet, older)
        if before and (before.donor, before.transfer) == (packet.donor, packet.transfer):
            is_broken = self.keeps_blocks is not None and (join.has < join.expects or not join.has)
            self.require(is_broken, "a donor is asked again only if its channel breaks before the end", packet)
            join.has *= bool(self.keeps_blocks)
        else:
            self.require(packet.donor.at in sites, "a site that has failed is not asked", packet)
            self.require(not before or packet.transfer > before.transfer, "each donor has its own number", packet)
            if join.has:
                self.situations.add("a joiner starts over with another donor")
            join.has = 0
        self.require(packet.next == join.has, "a request says how many blocks of this donor have arrived", packet)
        join.request, join.has_acknowledged = packet, join.has

    def check_block(self, site: Address, block: StateBlock, *, is_bulk: bool) -> None:
        join, group, limits = self.join_of(block), block.group, self.limits
        self.require(site in join.served.keys() - join.knows_done, "blocks are sent on request", block)
        self.require(self.stays(site, block.joiner, group, block.view), "blocks are sent to members", block)
        is_next = block.number == max(join.sent[site], join.acknowledged[site]) + 1
        self.require(is_next, "each block is sent once, in order", block)
        is_in_window = is_bulk or block.number <= join.acknowledged[site] + limits.window
        self.require(is_in_window, "blocks stay within the window", block)
        size = limits.bulk_piece_bytes_max if is_bulk else limits.piece_bytes_max
        self.require(len(block.data) <= size, "a block fits its packet", block)
        if not join.sent[site]:
            self.check_donor(site, join.served[site], is_bulk=is_bulk)
        join.sent[site], join.total[site] = block.number, block.total

    def check_donor(self, site: Address, request: StateAsked, *, is_bulk: bool) -> None:
        """Check that a donor may begin to send."""
        group, event, elders = request.group, self.view(request.group, request.view), self.elders(request)
        for older in elders[elders.index(request.donor) + 1 :]:
            waits = older in self.waiting_joiners(site, self.view(group, event.since[older]))
            self.require(not waits, "the oldest joiner is served first", request, older)
        taken = next(taken for taken in self.taken if (taken.asked.group, taken.asked.view) == (group, request.view))
        is_large = sum(map(len, taken.blocks)) >= self.limits.bulk_bytes_min
        is_only_state = all(of != group or not origin for of, origin in self.founded)
        self.require(is_bulk == is_large or not is_only_state, "just the large states take a bulk channel", request)
        if not self.stays(site, request.donor, group, request.view):
            self.situations.add("a former member is the donor")

    # -- Between the steps ----------------------------------------------------------------------

    def after_step(self) -> None:
        self.open_requests = [request for request in self.open_requests if self.is_open(request)]
        for request in self.open_requests:
            place = self.sites[request.donor.at]
            if place.views.get(request.group, NO_VIEW).id >= request.view:
                donors = [member for member in place.machine._in_group(request.group) if member.who == request.donor]
                self.require(any(request.joiner in donor.asked for donor in donors), "no request is lost", request)
        for site, place in self.sites.items():
            waiting = {process: due[0].effect for process, due in place.due.items() if due}
            is_right = place.machine.waiting() == waiting.keys() and place.machine.anyone_waits() == bool(waiting)
            self.require(is_right, "a process waits exactly while it has events to see", site, waiting)
            for process, effect in waiting.items():
                self.require(self.may_wait(process, effect), "a process waits only for a welcome or a state", effect)
            if len(waiting) > 1:
                self.situations.add("two processes of a site wait")

    def is_open(self, request: StateAsked) -> bool:
        site, join = request.donor.at, self.join_of(request)
        is_needed = site in self.sites and self.stays(site, request.joiner, request.group, request.view)
        return is_needed and join.served.get(site) is request and not join.has_begun

    def may_wait(self, process: Address, effect: ForProcess) -> bool:
        """Whether a process may wait before this event."""
        event = effect.effect
        if not isinstance(event, InstallView) or event.group is None:
            return False
        lacks_state = process in self.waiting_joiners(process.at, self.view(event.group, event.view.id))
        return lacks_state or effect in self.unwelcomed.values()

    def at_rest(self) -> None:
        """Check, too, that the sites remember only the members."""
        super().at_rest()
        for site, place in self.sites.items():
            machine = place.machine
            members = {(g, p) for g, history in self.histories.items() for p in history[-1].since if p.at == site}
            is_exact = machine.members.keys() == members and machine._of_process.keys() == {p for _, p in members}
            has_no_more = not machine._left and machine.inboxes.keys() <= place.running
            self.require(is_exact and has_no_more, "a site remembers only its members", site)
            for name, kept in machine.snapshot().items():
                is_clean = not any(kept[what] for what in ("blocks", "total", "donor", "sources"))
                self.require(is_clean, "a member keeps nothing of its transfer", name, kept)
