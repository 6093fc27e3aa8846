"""The step rules of Gbcast: closing, settling and ending an epoch.

Spec: Gbcast.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterable, Mapping
from typing import Any

from models.protocols.abcast.step_rules import AbcastRules
from models.search.step_rules import require
from vsync.effects import BeginEpoch
from vsync.messages import AllSettled, Close, Handover, Message, Packet, Settled, Taken
from vsync.types import Address, MessageId, View


class GbcastRules(AbcastRules):
    """Checks the steps of a member with all kinds of multicast."""

    def __init__(self, *arguments: Any) -> None:
        super().__init__(*arguments)
        self.closes: defaultdict[tuple[int, int], set[Address]] = defaultdict(set)  # by view and epoch: who has closed
        self.settles: defaultdict[tuple[int, int], set[Address]] = defaultdict(set)
        self.reached: set[Address] = set()  # the destinations of its multicasts in this epoch
        self.awaited: set[Address] = set()  # who has yet to acknowledge its handover
        self.is_kept_open = False
        self.turn: list[MessageId] | None = None  # while it ends the epoch: the GBCASTs that it has yet to deliver

    @property
    def now(self) -> tuple[int, int]:
        return self.current, self.epoch

    @property
    def where(self) -> str:
        return f"epoch {self.epoch} of view {self.current}"

    # -- Inputs ---------------------------------------------------------------------------------

    def keep_epoch_open(self, wanted: bool) -> None:
        self.is_kept_open = wanted

    def allow_close(self) -> None:
        self.reach("an epoch is kept open", self.closes[self.now] and not self.is_frozen)
        self.is_kept_open = False

    def is_stale(self, packet: Packet) -> bool:
        if isinstance(packet, Taken | AllSettled):
            return (packet.view, packet.epoch) != self.now
        return super().is_stale(packet)

    def learn(self, q: Address, packet: Packet) -> None:
        match packet:
            case Close(view=k, epoch=e) | Handover(view=k, epoch=e):
                self.reach("a packet of a later epoch arrives", (k, e) > self.now)
                self.reach("a packet of an earlier epoch of a later view arrives", k > self.current and e < self.epoch)
                self.hold(m for m in packet.messages if (m.view, m.stamp.epoch) >= self.now)
                self.closes[k, e].add(q)
                if isinstance(packet, Handover):
                    self.must_send("Gbcast!ReceiveHandover", (q,), Taken(view=k, epoch=e))
            case Settled():
                self.settles[packet.view, packet.epoch].add(q)
            case Taken():
                self.awaited.discard(q)
            case AllSettled():
                self.settles[self.now].update(self.members)
            case _:
                super().learn(q, packet)

    def may_forget(self, m: Message) -> bool:
        """A Flush may bring a message of an epoch that is over here. It is of no use."""
        return (m.view, m.stamp.epoch) < self.now or super().may_forget(m)

    def must_forget(self, m: Message) -> bool:
        return super().may_forget(m)

    # -- Closing and settling -------------------------------------------------------------------

    def check_action(self, arguments: Mapping[str, Any]) -> None:
        match self.action:
            case "Gbcast!Close" | "Gbcast!HandOver":
                self.check_close([q for q in self.members if not self.is_large or str(q) in arguments.get("Q", ())])
            case "Gbcast!Settle":
                self.check_settle()
            case "Gbcast!End":
                self.check_end()
            case _:
                super().check_action(arguments)

    def disseminate(self, m: Message) -> None:
        if m.stamp.kind == "gbcast":
            self.held[m.id] = m
            self.close(self.members, m)
        else:
            self.reached |= m.to
            super().disseminate(m)

    def check_close(self, to: list[Address]) -> None:
        who, sentence = self.who, "{} closes {}, although {}"
        require(self.action, self.closes[self.now], sentence, who, self.where, "no other member has closed it")
        require(self.action, not self.is_frozen, sentence, who, self.where, "it has sent its Close or Flush before")
        require("Gbcast!HasBegun", not self.is_kept_open, sentence, who, self.where, "it was asked to keep it open")
        require("Gbcast!HasBegun", not self.must_begin(), sentence, who, self.where, "a multicast can begin first")
        contacts = self.reached.union(id.sender for id, by in self.proposals.items() if who in by) - {who, *to}
        sentence = "{} does not hand over to {}, to which it has multicast or proposed a number in {}"
        require("GbcastMachine.contacts", not contacts, sentence, who, contacts, self.where)
        self.close(to)

    def close(self, to: Iterable[Address], *gbcast: Message) -> None:
        self.is_closing = True
        self.closes[self.now].add(self.who)
        self.awaited = set(to) - {self.who} if self.is_large else set()
        held = tuple(m for m in self.held.values() if m.view == self.current and not self.may_forget(m))
        packet = Handover if self.is_large else Close
        self.must_send("Gbcast!TellAll", to, packet(view=self.current, epoch=self.epoch, messages=(*held, *gbcast)))

    def unanswered(self) -> set[Address]:
        """The members whose Close it lacks, or in a large view, whose Taken."""
        return self.awaited if self.is_large else set(self.members) - self.closes[self.now]

    def check_settle(self) -> None:
        who, source = self.who, "Gbcast!MaySettle"
        sentence = "{} settles {} before it has closed it, or during a view change"
        require(source, self.is_closing and not self.is_blocked, sentence, who, self.where)
        sentence = "{} settles {}, but must wait for the {} of {}"
        answer = "Taken" if self.is_large else "Close"
        require(source, not self.unanswered(), sentence, who, self.where, answer, self.unanswered())
        self.settles[self.now].add(who)
        listeners = self.members[:1] if self.is_large else self.members
        self.must_send("Gbcast!Settle", listeners, Settled(view=self.current, epoch=self.epoch))

    # -- Ending ---------------------------------------------------------------------------------

    def unsettled(self) -> set[Address]:
        return set(self.members) - self.settles[self.now]

    def is_complete(self) -> bool:
        return bool(self.current) and (not self.unsettled() or super().is_complete())

    def gbcasts(self) -> list[Message]:
        held = [m for m in self.held.values() if m.stamp.kind == "gbcast" and self.is_present(m)]
        return sorted(held, key=lambda m: self.members.index(m.id.sender))

    def beginnings(self) -> list[Message]:
        return [m for m in self.held.values() if m.view == self.current and m.stamp.epoch > self.epoch]

    def announce(self) -> None:
        """Note that the gatherer must tell the others, if all have settled."""
        packet = AllSettled(view=self.current, epoch=self.epoch)
        if self.is_large and self.who == self.members[0] and not self.unsettled() and packet not in self.sendings:
            self.must_send("Gbcast!End", self.members, packet)

    def check_send(self, to: tuple[Address, ...], packet: Packet) -> None:
        if isinstance(packet, AllSettled):
            self.announce()  # the gatherer may say so before it ends the epoch itself
        super().check_send(to, packet)

    def check_end(self) -> None:
        who, source, unsettled = self.who, "Gbcast!End", self.unsettled()
        sentence = "{} ends {}, but must wait for a complete flush, or until {} have settled"
        require("Gbcast!Closed", self.is_complete(), sentence, who, self.where, unsettled)
        sentence = "{} ends {} after a flush, although it holds no GBCAST of it, and no message of a later epoch"
        require(source, not unsettled or self.gbcasts() or self.beginnings(), sentence, who, self.where)
        left = [m.id for m in self.deliverables()]
        require(source, not left, "{} ends {}, but must first deliver {}", who, self.where, left)
        self.reach("a flush ends an epoch", unsettled)
        self.reach("an epoch has several GBCASTs", len(self.gbcasts()) > 1)
        self.reach("a message of the next epoch is held at the end", self.beginnings())
        self.turn = [m.id for m in self.gbcasts() if who in m.to]
        self.announce()

    def check_delivery(self, m: Message) -> None:
        if m.stamp.kind != "gbcast":
            super().check_delivery(m)
            return
        turn = self.turn or []
        sentence = (
            "{} delivers the GBCAST {}, but due are {}: those for it, as it ends their epoch, oldest sender first"
        )
        require("Gbcast!InTurn", turn[:1] == [m.id], sentence, self.who, m.id, turn)
        self.hear(self.who, m.id.sender, turn.pop(0).number)

    def check_effect(self, effect: object) -> None:
        if not isinstance(effect, BeginEpoch):
            super().check_effect(effect)
            return
        sentence = "{} begins epoch {}, but must first end {} and deliver its GBCASTs {}"
        is_next = self.turn == [] and effect.epoch == self.epoch + 1
        require("Gbcast!End", is_next, sentence, self.who, effect.epoch, self.where, self.turn or [])
        self.held = {id: m for id, m in self.held.items() if not self.is_present(m)}
        self.begin_epoch(effect.epoch)

    def check_install(self, view: View) -> None:
        left = [m.id for m in self.gbcasts() + self.beginnings()]
        sentence = "{} installs view {}, but must first end {}, since it holds the GBCASTs or later messages {}"
        require("Gbcast!InstallNext", not left, sentence, self.who, view.id, self.where, left)
        super().check_install(view)

    def begin_epoch(self, epoch: int) -> None:
        super().begin_epoch(epoch)
        self.reached, self.awaited, self.turn = set(), set(), None
        for name, marks in (("closes", self.closes), ("settles", self.settles)):
            # A repeated packet may have left a mark of an earlier view, which the module keeps until the next view.
            kept = [[q, k, e] for q, k, e in self.after[name] if (k, e) < self.now and (k == self.current or not epoch)]
            require(self.action, not kept, "{} begins {}, but keeps {} in `{}`", self.who, self.where, kept, name)
            lost = [q for q in marks[self.now] if [str(q), *self.now] not in self.after[name]]
            sentence = "{} begins {}, but drops from `{}` what {} have already said about it"
            require(self.action, not lost, sentence, self.who, self.where, name, lost)

    def check_variables(self) -> None:
        require("Gbcast!End", self.turn is None, "{} ends {}, but has no effect BeginEpoch", self.who, self.where)
        super().check_variables()

    def check_nothing_is_due_in_the_view(self) -> None:
        super().check_nothing_is_due_in_the_view()
        who, where, closers = self.who, self.where, self.closes[self.now]
        is_due = closers and not self.is_closing and not self.is_kept_open
        require(
            "Gbcast!ToClose", not is_due, "{} does not join in closing {}, which {} have closed", who, where, closers
        )
        is_due = self.is_closing and who in self.unsettled() and not self.unanswered()
        require("Gbcast!Settle", not is_due, "{} does not settle {}, although all have answered", who, where)
        require("Gbcast!End", self.unsettled(), "{} does not end {}, although all have settled", who, where)
