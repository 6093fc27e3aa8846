"""Watches the comparison of replicas in real services, and tells its steps in the terms of ReplicasRecall.tla.

A member that joins again is a new member of the module, with the next number: node 2 has the members 201, 202, and so
on. So the numbers are in the order of the addresses, and a returning member cannot pass for its predecessor.
"""

from attrs import Factory, define

from models.specified.spies import spy
from vsync.node.values.bodies import decoder_of
from vsync.tla.values import Record
from vsync.tools.members.divergence import MISSED, OUTCOME, Missed, Question, Rejoin
from vsync.tools.rpc.envelopes import OWN
from vsync.types import Address

RECALL = OWN + "join again"
UPDATE = "add"
"""The names of the updating entries begin with this."""


def place_of(position):
    view, count = position
    return 100 * view + count


def place_in(ask):
    """Return the place of the doubt that a question is about."""
    question = decoder_of(Missed)(ask.body)[0] if ask.entry == MISSED else decoder_of(Question)(ask.body)
    return place_of(question[2])


@define
class Doubt:
    """A doubt as the module has it, with the number of the request that is its latest question."""

    asks: str
    update: int
    place: int
    asked: set[int]
    answered: set[int] = Factory(set)
    vouchers: set[int] = Factory(set)
    question: int | None = None

    def record(self):
        sets = {name: frozenset(getattr(self, name)) for name in ("asked", "answered", "vouchers")}
        return Record(asks=self.asks, update=self.update, place=self.place, **sets)


@define
class Member:
    """One membership of a node, from the beginning of its attempt to join."""

    number: int
    code: object  # the member behind the service
    address: Address | None = None  # known once it has the state, or its donor has saved that
    joined_at: int = 0  # the place of its first view
    has_loaded: bool = False
    inherited: frozenset[int] = frozenset()
    applied: dict[int, int] = Factory(dict)  # the place of each update
    doubts: dict[int, Doubt] = Factory(dict)  # by place
    recall: tuple[int, Rejoin] | None = None  # the one that it has just sent, with the number of that request
    last_answered: Doubt | None = None  # the doubt whose question has ended last
    voucher: Address | None = None  # who has said yes to that question
    knows_voucher_is_gone: bool = False
    leaves_for: Doubt | None = None


class Comparison:
    """The members of one service. `tell` gets each step, with its arguments."""

    def __init__(self, tell, *, has_own_save):
        self._tell = tell
        self.has_own_save = has_own_save
        self.at = {}  # the latest member of each node
        self.inside = {}  # the module's `In`, by number
        self.is_over = False  # whether the last member has gone
        self._joined = []  # all that have been inside
        self._recalls = {}  # by sender and request: the doubt, and the members that agree

    def tell(self, action, **arguments):
        if not self.is_over:
            self._tell(action, **arguments)

    def watch(self, node, service):
        """Follow a service that has not joined yet."""
        code, doubts = service._member, service._member.doubts

        def if_inside(method):
            return lambda *arguments: self._call_if_inside(method, code, node, arguments)

        spy(doubts, "reset", before=lambda: self._begins_to_join(node, code))
        spy(doubts, "view_changed", before=lambda: self._reads_view(self.at[node], code))
        # Each of these two is called with the joiner, just before the state is saved in that form.
        owner, name = (code, "is_admitted") if self.has_own_save else (code.states.prefetch, "forget")
        spy(owner, name, before=if_inside(self._donates))
        spy(code.entries, "dispatch", before=if_inside(self._gets), after=if_inside(self._has_served))
        spy(code.life, "sent", before=if_inside(self._sends))
        spy(doubts, "_ask", after=if_inside(self._has_answers))
        spy(doubts, "_send_rejoin", after=if_inside(self._has_recalled))
        spy(doubts, "_settle", before=if_inside(self._settles))
        spy(doubts, "_leave", before=if_inside(self._decides_to_leave))

    def _call_if_inside(self, method, code, node, arguments):
        member = self.at[node]
        if member.code is code and member.number in self.inside:
            method(member, *arguments)

    # -- Joining and leaving --------------------------------------------------------------------

    def _begins_to_join(self, node, code):
        number = self.at[node].number + 1 if node in self.at else 100 * node + 1
        self.at[node] = Member(number, code)

    def _enter(self, member, address):
        member.address = address
        self.inside[member.number] = member
        self._joined.append(member)

    def _reads_view(self, member, code):
        if not self._joined:
            self._enter(member, code.group.me)
        if member.code is not code or member.number not in self.inside:
            return
        if not member.has_loaded:
            member.has_loaded = True
            spy(code.group._membership, "abandon", before=lambda: self.ends(member))
        self.tell("Advance", p=member.number, to=place_of((code.group.view.number, 0)))

    def _donates(self, donor, address):
        joiner = self.at.get(address.site)
        at = place_of((donor.code.group._membership.last_saved_view, 0))
        self.tell("JoinFrom", p=joiner.number, q=donor.number, at=at, asksAnyway=self.has_own_save)
        joiner.joined_at = at
        joiner.inherited = donor.inherited.union(donor.applied)
        if donor.doubts or self.has_own_save:
            joiner.doubts[at] = Doubt("donor", 0, at, {donor.number})
        self._enter(joiner, address)

    def _decides_to_leave(self, member, reason):
        if not member.leaves_for:
            member.leaves_for = member.last_answered
            member.knows_voucher_is_gone = member.voucher not in member.code.watch.members

    def ends(self, member):
        """Note that a member has left its group, or has crashed."""
        if self.inside.pop(member.number, None) is None:
            return
        doubt = member.leaves_for
        # In the module, all know of a crash at once. A member that leaves before it knows is as good as crashed.
        is_too_early = doubt and doubt.vouchers and not doubt.vouchers & {*self.inside}
        if doubt and (member.knows_voucher_is_gone or not is_too_early):
            self.tell("Leave", p=member.number, d=doubt.record())
        else:
            self.tell("Crash", p=member.number)
        self.is_over |= not self.inside

    # -- Updates --------------------------------------------------------------------------------

    def _has_served(self, member, result, request):
        if not request.entry.startswith(UPDATE):
            return
        p, doubts = member.number, member.code.doubts
        u, raising = decoder_of(tuple[int, list[int]])(request._ask.body)
        raises = p // 100 in raising
        member.applied[u] = place = place_of(doubts._position)
        self.tell("Apply", p=p, u=u, raises=raises)
        if raises:
            witnesses = {q for q, each in self.inside.items() if q != p and u not in each.inherited}
            member.doubts[place] = Doubt("witnesses", u, place, witnesses)
            if len(member.code.group.view.members) == 1:  # there is nobody to ask
                self.tell("SettleQuietly", p=p, d=member.doubts.pop(place).record())

    def replied(self, p, u):
        """Note that the caller has got the reply of a member to an update."""
        if p in self.inside:
            self.tell("Releases", p=p, at=self.inside[p].applied[u])

    # -- Questions and answers ------------------------------------------------------------------

    def _sends(self, member, ask):
        if ask.entry not in (OUTCOME, MISSED):
            return
        place = place_in(ask)
        assert place in member.doubts, f"member {member.number} asks, although it has no doubt at {place}"
        if member.doubts[place].question is not None:
            self.tell("Suspect", p=member.number, d=member.doubts[place].record())
            member.doubts[place] = Doubt("all", 0, place, self._others(member))
        member.doubts[place].question = ask.number

    def _gets(self, member, request):
        def answers(what, *more):
            if not request.is_answered and member.number in self.inside:
                self._answers(member, request, is_yes=what == "reply")

        if request.entry in (OUTCOME, MISSED):
            spy(request, "_answer", before=answers)
        elif request.entry == RECALL:
            self._is_recalled(member, request)

    def _answers(self, member, request, *, is_yes):
        q, place = member.number, place_in(request._ask)
        askers = [each for each in self.inside.values() if each.address == request.sender and each is not member]
        doubt = askers[0].doubts.get(place) if askers else None
        if doubt and doubt.question == request._ask.number and (q in doubt.asked or doubt.asks == "all"):
            self.tell("Answer", q=q, p=askers[0].number, d=doubt.record())
            doubt.answered.add(q)
            if is_yes:
                doubt.vouchers.add(q)
            self.tell("HasDoubt", p=askers[0].number, d=doubt.record())
        elif is_yes:
            self.tell("Advance", p=q, to=place)

    def _has_answers(self, member, replies, entry, question, among):
        _, _, position = question[0] if entry == MISSED else question
        member.last_answered = member.doubts[place_of(position)]
        member.voucher = replies[0].sender if replies else None

    def _others(self, member):
        return self.inside.keys() - {member.number}

    # -- Settling and recalling -----------------------------------------------------------------

    def _has_recalled(self, member, request_number, rejoin):
        member.recall = request_number, rejoin

    def _settles(self, member, closed):
        p, doubt = member.number, member.doubts.pop(place_of(closed.position))
        joiners = agreeing = frozenset()
        if member.recall:
            request_number, rejoin = member.recall
            joiners = frozenset(self.at[each.site].number for each in rejoin.joiners if each.site in self.at)
            latest = {each.address: each.number for each in self._joined}
            agreeing = frozenset(latest[each] for each in rejoin.agreeing if each in latest)  # not the observer
            self._recalls[member.address, request_number] = (p, doubt.place), agreeing
        if doubt.asks == "donor":
            self.tell("Confirm", p=p, d=doubt.record())
        elif doubt.asks == "all":
            self.tell("StayAndRecall", p=p, d=doubt.record(), joiners=joiners)
        elif member.recall:
            self.tell("RecallJoiners", p=p, d=doubt.record(), joiners=joiners, agreeing=agreeing)
        else:
            self.tell("SettleQuietly", p=p, d=doubt.record())
        member.recall = None

    def _is_recalled(self, member, request):
        if member.address not in decoder_of(Rejoin)(request._ask.body).joiners:
            return
        doubt, agreeing = self._recalls[request.sender, request._ask.number]
        self.tell("ToldToRejoin", r=Record(joiner=member.number, doubt=doubt, agreeing=agreeing))
        donor = member.code.group._membership.donor
        if donor not in decoder_of(Rejoin)(request._ask.body).agreeing:
            place = place_of(member.code.doubts._position) + 1
            member.doubts[place] = Doubt("all", 0, place, self._others(member))
