"""The conditions that a regular trace meets in each view. The guarantees about views follow from them.

Each function raises Irregular if its condition does not hold; otherwise it counts how often a guarantee was put to the
test. The formulas speak of sets of messages. These functions decide the same from what is kept of a view: its
incomplete messages, and how many messages there were.

Spec: VSProperties. Paper: 2.4, 3.1.
"""

from vsync.check.open_views import Group, Member, OpenView, Part, Process, must
from vsync.traces.format import GBCAST, UNIFORM
from vsync.traces.names import Name


def goes_to(process: Process, member: Member, source: OpenView, target: OpenView) -> None:
    """A process goes from one view to another: to the same as all others, and after the same deliveries.

    The process has delivered every complete message, because it was still in the view. So it has delivered the same
    messages as the first process that left, if both have delivered equally many and no incomplete message tells them
    apart.
    """
    cases, first = source.group.cases, source.first_mover
    must(source.group.goes_past_none(source.id, target.id), "PrimaryComponentMembership")
    cases["TransitionalSet"] += target.origin > 0
    must(target.origin in (0, source.id), "TransitionalSet")
    must(target.entered.isdisjoint(source.members), "AgreementOnSuccessors")
    target.origin = source.id
    if first:
        cases["AgreementOnSuccessors"] += 1
        must(source.successor == target.id, "AgreementOnSuccessors")
        cases["VirtualSynchrony"] += 1
        must(member.delivered == source.first_delivered, "VirtualSynchrony")
        for part in source.kept:
            must(process.name in part.by or first not in part.by, "VirtualSynchrony")
        common = {member.abcasts.two_in_common(other) for other in source.abcasts_of_moves}
        cases["WeakTotalOrder"] += True in common
        source.group.doubtful |= None in common
    else:
        source.successor, source.first_mover = target.id, process.name
        source.first_delivered = member.delivered
    source.abcasts_of_moves.append(member.abcasts)


def enters(name: str, member: Member, view: OpenView) -> None:
    """A process enters a view from no other: it was in none from which others come to this one."""
    source = view.group.views.get(view.origin)
    must(member.last_view != view.origin or view.origin == 0, "AgreementOnSuccessors")
    must(source is None or name not in source.members, "AgreementOnSuccessors")
    view.entered.add(name)


def is_taken_over(view: OpenView) -> None:
    """Somebody has gone on from a view, or a member of the next one is still in it."""
    following = view.group.views.get(view.id + 1)
    if following is not None and not view.successor:
        must(not view.staying.isdisjoint(following.members), "PrimaryComponentMembership")


def is_done(process: Process, member: Member, view: OpenView) -> None:
    """A process leaves its view: it has delivered everything that comes before its deliveries.

    Whatever it lacks is still kept, because the process was in the view until now. None of that may be in `seen`, which
    contains everything that may have caused its deliveries.
    """
    if not view.messages:
        return
    cases, seen = view.group.cases, process.seen
    for part in view.kept:
        if part.sent_here and process.name not in part.by:
            must(part.message.number > seen.get(part.message.sender, 0), "ReliableFIFO, ReliableCausal")
    cases["ReliableFIFO"] += sum(number <= seen.get(sender, 0) for sender, number in view.second_sent.items())
    cases["ReliableCausal"] += any(number <= seen.get(sender, 0) for sender, number in view.first_caused.items())
    cases["CleanFailure"] += member.delivered * view.excluding


def goes_on(name: str, view: OpenView) -> None:
    """A process goes on to another view or leaves the group.

    It has delivered its own messages of the view, all uniform ABCASTs that anybody has delivered in it, and all
    messages reported as stable.
    """
    view.gone_on.add(name)
    if not view.messages:
        return
    cases = view.group.cases
    cases["Atomicity"] += name in view.first_sent
    cases["UniformAgreement"] += view.uniform
    cases["SafeIndication"] += view.stable
    for part in view.kept:
        if name not in part.by:
            must(not part.sent_here or part.message.sender != name, "Atomicity")
            must(part.message.primitive != UNIFORM or not part.by, "UniformAgreement")
            must(not part.told_safe, "SafeIndication")


def becomes_stable(part: Part) -> None:
    """A message of a view is reported as stable: every process that has left the view has delivered it."""
    view = part.view
    must(view.gone_on <= part.by, "SafeIndication")
    view.stable += 1
    view.group.cases["SafeIndication"] += len(view.gone_on)


def complete_told_safe(name: Name, group: Group) -> None:
    """A complete message is reported as stable: every process that has left its view has delivered it.

    Processes that leave later have delivered it, too, because they were in the view when it became complete.
    """
    cases = group.cases
    must(name not in group.skipped, "SafeIndication")
    view = next((view for view in group.views.values() if name in view.complete), None)
    if view is None:
        cases["SafeIndication"] = max(cases["SafeIndication"], name not in group.last)
    elif name not in view.told_safe:
        view.told_safe.add(name)
        view.stable += 1
        cases["SafeIndication"] += len(view.gone_on)


def ordered(name: str, member: Member, part: Part) -> None:
    """Checks the order of uniform ABCASTs and of GBCASTs in one view."""
    if part.message.primitive == UNIFORM:
        _same_uniform_before(member, part)
    elif part.message.primitive == GBCAST:
        _same_before(name, member, part)


def _same_uniform_before(member: Member, part: Part) -> None:
    """All processes deliver the uniform ABCASTs of a view in the order of their first deliveries.

    So the first n of one process are the first n of every other one. And nobody has left the view before the first
    delivery of one.
    """
    if part.by:
        part.view.group.cases["ReliableTotalOrder"] += 1
    else:
        must(not part.view.gone_on, "UniformAgreement")
        part.rank = part.view.uniform
        part.view.uniform += 1
    must(part.rank == member.uniform, "ReliableTotalOrder")
    member.uniform += 1


def _same_before(name: str, member: Member, part: Part) -> None:
    """All processes deliver a GBCAST after the same messages: equally many, and including all that its first receiver
    had.

    What a process lacks is still kept, because the process is in the view. The first receiver had not delivered it
    either: it lacked the message then, or nobody had multicast it yet.
    """
    without = frozenset(each.number for each in part.view.kept if name not in each.by)
    if not part.by:
        part.before, part.known, part.without = member.delivered, part.view.messages, without
        return
    part.view.group.cases["GBCASTOrder"] += 1
    must(member.delivered == part.before, "GBCASTOrder")
    must(all(number >= part.known or number in part.without for number in without), "GBCASTOrder")
