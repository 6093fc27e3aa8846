"""The step rules of CbcastLists: predecessors, piggybacking and stability.

A multicast must name and piggyback at least what the module says. More is harmless.

Spec: CbcastLists.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Collection
from typing import Any

from models.protocols.flush.step_rules import FlushRules, Sending
from models.protocols.multicast.wording import Brief
from models.search.step_rules import WrongStep, require
from vsync.messages import Data, Delivered, Message, Packet, Predecessor, Stability
from vsync.protocols.cbcast_lists import ACKNOWLEDGE, ACKNOWLEDGE_MS, machine, stability
from vsync.types import Address, MessageId, View
from vsync.wire.sizes import weight


class CbcastListsRules(FlushRules):
    """Checks the steps of a member that multicasts to lists."""

    module, timer, delay_ms_max = "CbcastLists", ACKNOWLEDGE, ACKNOWLEDGE_MS[1]

    def __init__(self, *arguments: Any) -> None:
        super().__init__(*arguments)
        self.epoch = 0
        self.is_closing = self.is_large = False
        # (q, sender): the last message of the sender that q is known to have delivered. q may be this member.
        self.heard: defaultdict[tuple[Address, Address], int] = defaultdict(int)
        # The rest lasts for one epoch. First the causes of its next multicast, each with those who must wait for it.
        self.causes: dict[MessageId, Predecessor] = {}
        self.unaware: set[tuple[Address, Address]] = set()  # (q, sender): q has yet to be told of a delivery
        self.lent: set[tuple[Address, MessageId]] = set()  # (q, id): q has yet to be told when a copy is stable
        self.forgotten: set[MessageId] = set()

    @property
    def is_frozen(self) -> bool:
        return self.is_closing or self.is_blocked

    def is_present(self, m: Message) -> bool:
        return m.view == self.current and m.stamp.epoch == self.epoch

    # -- Delivery -------------------------------------------------------------------------------

    def awaits(self, m: Message | Predecessor) -> bool:
        """Whether a message is for this member, which has not delivered it."""
        return self.who in m.to and self.heard[self.who, m.id.sender] < m.id.number

    def missing_causes(self, m: Message) -> list[MessageId]:
        missing = [x.id for x in m.stamp.after if self.awaits(x)]
        self.reach("a message waits for a cause", missing)
        return missing

    def undelivered(self, *kinds: str) -> list[Message]:
        return [m for m in self.held.values() if m.stamp.kind in kinds and self.awaits(m) and self.is_present(m)]

    def deliverables(self) -> list[Message]:
        return [m for m in self.undelivered("cbcast") if not self.missing_causes(m)]

    def check_delivery(self, m: Message) -> None:
        who, source, missing = self.who, "CbcastLists!Deliverable", self.missing_causes(m)
        require(source, self.awaits(m), "{} delivers {} again, or although it is for others", who, Brief(m))
        require(source, not missing, "{} delivers {}, but must first deliver its causes {}", who, m.id, missing)
        sentence = "{} delivers {} of epoch {} in epoch {}"
        require("CbcastLists!Present", self.is_present(m), sentence, who, m.id, m.stamp.epoch, self.epoch)
        self.heard[who, m.id.sender] = m.id.number
        listeners = (m.id.sender,) if self.is_large else self.members
        self.unaware.update((q, m.id.sender) for q in listeners if q != who)
        for x in m.stamp.after:
            self.depend_on(x.id, x.to - m.to, x.number)  # at its own destinations, it is enough to wait for m
        self.depend_on(m.id, m.to - {who}, m.stamp.number)

    def depend_on(self, id: MessageId, to: frozenset[Address], number: int) -> None:
        """Note a cause, for which at most these members must wait. Nobody must if it is not held."""
        if known := self.causes.get(id):
            to, number = to & known.to, number or known.number
        self.causes[id] = Predecessor(id=id, to=to if id in self.held else frozenset(), number=number)

    # -- Multicasts -----------------------------------------------------------------------------

    def must_begin(self) -> bool:
        """A member may hold a multicast back while any of its own is unstable."""
        return super().must_begin() and not self.is_closing and not self.own()

    def check_multicast(self, m: Message) -> None:
        who, own = self.who, [x for x in self.own() if self.unconfirmed(x)]
        sentence = "{} multicasts {} while it closes epoch {}, but must wait for the next"
        require("CbcastLists!Frozen", not self.is_closing, sentence, who, m.id, self.epoch)
        sentence = "{} stamps {} with epoch {} and number {}, instead of epoch {} and no number"
        is_right = self.is_present(m) and not m.stamp.number
        require("CbcastLists!Stamp", is_right, sentence, who, m.id, m.stamp.epoch, m.stamp.number, self.epoch)
        used, limits = (len(own), sum(weight(x.payload) for x in own)), self.limits()
        sentence = "{} multicasts {} while {} of its messages with {} bytes are unstable, but the limits are {} and {}"
        has_room = used[0] < limits[0] and used[1] < limits[1]
        require("StabilityTracking.held_back", has_room, sentence, who, m.id, *used, *limits)
        self.check_predecessors(m)
        self.disseminate(m)

    def limits(self) -> tuple[int, int]:
        return stability.UNSTABLE_MAX, stability.UNSTABLE_BYTES_MAX  # looked up each time, since a run may lower them

    def check_predecessors(self, m: Message) -> None:
        who, source, named = self.who, "CbcastLists!Stamp", {x.id: x for x in m.stamp.after}
        for x in m.stamp.after:
            is_cause = x.id in self.causes and x.id in self.held and x.to <= self.held[x.id].to
            sentence = "{} lets {} wait for {} at {}, but may name only causes that it holds, at their destinations"
            require(source, is_cause, sentence, who, m.id, x.id, x.to)
            cause, known = self.causes[x.id], self.number(self.held[x.id])
            sentence = "{} lets {} say that its cause {} has the number {}, but has learnt the number {}"
            is_right = x.number in (cause.number, known) if x.number else not (cause.number and cause.to)
            require(source, is_right, sentence, who, m.id, x.id, x.number, cause.number or known)
        for id, cause in self.causes.items():
            if cause.to:
                lacking = cause.to.intersection(self.unconfirmed(cause)) - (named[id].to if id in named else set())
                sentence = "{} multicasts {}, whose predecessors do not say that {} must first deliver its cause {}"
                require(source, not lacking, sentence, who, Brief(m), lacking, id)

    def disseminate(self, m: Message) -> None:
        """Note which packet a new message needs, and that it is a cause of the next."""
        unstable = tuple(x for x in self.held.values() if x.view == self.current and self.unconfirmed(x))
        covering = [m.to <= x.to for x in unstable]
        self.reach("only some unstable messages cover a new list", any(covering) and not all(covering))
        carried = () if all(covering) else unstable
        self.must_send(
            "CbcastLists!Carried" if carried else self.action, m.to, Data(view=m.view, message=m, carried=carried)
        )
        self.held[m.id] = m
        for x in [x for x in self.causes.values() if x.to]:
            self.depend_on(x.id, x.to - m.to, 0)
        self.depend_on(m.id, m.to, 0)

    def check_copies(self, due: Sending, packet: Packet) -> None:
        super().check_copies(due, packet)
        if self.is_large and isinstance(packet, Data):
            for q in due.to:
                self.lent.add((q, packet.message.id))
                self.lent.update((q, x.id) for x in packet.carried if q not in x.to and q != x.id.sender)

    # -- Stability ------------------------------------------------------------------------------

    def learn(self, q: Address, packet: Packet) -> None:
        super().learn(q, packet)
        if isinstance(packet, Delivered) and packet.view >= self.current:
            self.reach("an acknowledgement of a later view arrives", packet.view > self.current)
            for sender, number in packet.time:
                self.hear(q, sender, number)
        elif isinstance(packet, Stability) and packet.view >= self.current:
            self.hear(q, self.who, packet.number)
            for id in filter(self.held.__contains__, packet.stable):
                self.reach("a piggybacked copy is recalled", id.sender != q)
                for destination in self.held[id].to - {self.who}:
                    self.hear(destination, id.sender, id.number)

    def hear(self, q: Address, sender: Address, number: int) -> None:
        self.heard[q, sender] = max(self.heard[q, sender], number)

    def unconfirmed(self, m: Message | Predecessor) -> Collection[Address]:
        return [q for q in m.to if self.heard[q, m.id.sender] < m.id.number]

    def may_forget(self, m: Message) -> bool:
        return super().may_forget(m) and not self.dependents(m)

    def dependents(self, m: Message) -> list[MessageId]:
        """The messages for whose number a stable message may be the only source.  Spec: NamesPending, NamesNumber."""
        named = [(x, self.held[x.id]) for x in m.stamp.after if x.id in self.held]
        pending = [y.id for _, y in named if self.awaits(y)]
        unnumbered = [y.id for x, y in named if x.number and not y.stamp.number and self.unconfirmed(y)]
        self.reach("a stable message names one that is not delivered", pending)
        self.reach("a stable message alone has the number of another", unnumbered and not pending)
        return pending or unnumbered

    def why_needed(self, m: Message) -> str:
        if not super().may_forget(m):
            return super().why_needed(m)
        id = self.dependents(m)[0]
        if self.awaits(self.held[id]):
            return f"it names {id} as a cause, which is not yet delivered here"
        return f"it has the number of its cause {id}, which is unstable and held without that number"

    def forget(self, id: MessageId) -> None:
        super().forget(id)
        self.forgotten.add(id)
        if id in self.causes:
            self.depend_on(id, frozenset(), 0)

    def check_send(self, to: tuple[Address, ...], packet: Packet) -> None:
        """An acknowledgement may be sent at any time, if it is true."""
        if isinstance(packet, Delivered):
            for sender, number in packet.time:
                self.check_acknowledgement("CbcastLists!Acknowledge", to, packet.view, sender, number)
        elif isinstance(packet, Stability):
            for q in to:
                self.check_acknowledgement("CbcastLists!TellStability", (q,), packet.view, q, packet.number)
                self.lent.difference_update((q, id) for id in packet.stable)
            for id in packet.stable:
                is_stable = id in self.forgotten or (id in self.held and not self.unconfirmed(self.held[id]))
                sentence = "{} tells {} that {} is stable, but does not know that all destinations have delivered it"
                require("CbcastLists!TellStability", is_stable, sentence, self.who, to, id)
        else:
            super().check_send(to, packet)

    def check_acknowledgement(self, source: str, to: Collection[Address], k: int, sender: Address, number: int) -> None:
        last, self.is_timed = self.heard[self.who, sender], False
        sentence = "{} acknowledges the messages of {} up to {} for view {}, but has delivered up to {}, in view {}"
        is_true = k == self.current and number <= last
        require(source, is_true, sentence, self.who, sender, number, k, last, self.current)
        if number == last:
            self.unaware.difference_update((q, sender) for q in to)

    def check_nothing_is_due_in_the_view(self) -> None:
        super().check_nothing_is_due_in_the_view()
        source = "CbcastLists!TellStability" if self.is_large else "CbcastLists!Acknowledge"
        for q, sender in sorted(self.unaware):
            id = MessageId(sender, self.heard[self.who, sender])
            raise WrongStep(
                source, f"{self.who} has not told {q} that it has delivered {id}, and has no timer to do so"
            )
        for q, id in self.lent:
            sentence = "{} has sent {} a copy of {}, but has not told it that the message is stable, and has no timer"
            require(source, id in self.held, sentence, self.who, q, id)

    # -- Views and epochs -----------------------------------------------------------------------

    def check_install(self, view: View) -> None:
        gone = set(map(str, set(self.members) - set(view.members)))
        self.reach("a message is dropped because its cause is lost", self.undelivered("cbcast", "abcast", "uniform"))
        super().check_install(view)
        kept = gone & set(self.after["time"]).union(self.after["heard"], *self.after["heard"].values())
        sentence = "{} installs view {} without {}, but keeps its counts for them"
        require("CbcastLists!Departed", not kept, sentence, self.who, view.id, kept)
        self.is_large = len(view.members) > machine.ACKNOWLEDGE_SITES
        self.begin_epoch(0)

    def begin_epoch(self, epoch: int) -> None:
        self.epoch, self.is_closing, self.is_timed = epoch, False, False
        self.causes, self.unaware, self.lent, self.forgotten = {}, set(), set(), set()
        kept = self.after["context"] + self.after.get("lent", [])
        require(self.action, not kept, "{} begins {}, but keeps {} in `context` or `lent`", self.who, self.where, kept)
