"""The wording of explanations: how an event is described, and where it is in the trace.

The sentences come from `narration`. An explanation adds only what matters to the guarantee: the members of a view if
they are in question, the sender of a message if a receiver was told a wrong one.
"""

from collections.abc import Collection, Iterable, Iterator, Sequence
from itertools import pairwise
from typing import Final, NamedTuple, TypeVar

import attrs

from vsync.check.guarantees.properties import GUARANTEES, Violation
from vsync.check.narration import listed as listed
from vsync.check.narration import sentence_of
from vsync.check.narration.events import CALLED as CALLED
from vsync.traces.format import (
    DEFAULT_GROUP,
    Delivered,
    Installed,
    Multicasted,
    ServiceEvent,
    ToldSafe,
    View,
)
from vsync.traces.groups import key_of
from vsync.traces.record import Record

KindOfEvent = TypeVar("KindOfEvent", bound=ServiceEvent)
Found = TypeVar("Found")


class Move(NamedTuple):
    """Two consecutive installs of one process: `source` installs the old view, and `target` the next one."""

    source: Installed
    target: Installed


ABOUT_MEMBERS: Final = {
    "SelfInclusion",
    "PrimaryComponentMembership",
    "RankAgreement",
    "RankByAge",
    "TransitionalSet",
    "CleanFailure",
    "FailureOrder",
    "CleanFailureAcrossGroups",
}
"""The guarantees for which the members of a view matter."""
VIEW_UNKNOWN: Final = "(view unknown)"
"""The suffix in the name of an artificial group, which holds the messages about which a gap may hide something."""
NAMED_MAX: Final = 5


def recorded_group(event: ServiceEvent) -> str:
    """Returns the group that an event names in the trace, even if normalization has moved it to another one."""
    group: str = getattr(event, "group", DEFAULT_GROUP)
    return group.removesuffix(VIEW_UNKNOWN).removesuffix(" ") if group.endswith(VIEW_UNKNOWN) else group


def logs_of(processes: Collection[str]) -> str:
    """Returns a phrase such as "logs of a and b". If there are many processes, only the first few are named."""
    names = sorted(processes)
    if len(names) > NAMED_MAX:
        names[NAMED_MAX:] = [f"{len(names) - NAMED_MAX} more"]
    return f"{'logs' if names[1:] else 'log'} of {listed(names)}"


def told(
    event: ServiceEvent, view: View | None = None, *, members: bool = True, sender: bool = True, within: str = ""
) -> str:
    """Returns a sentence that describes `event`, without a full stop.

    Args:
        event: The event.
        view: The view in which the event happens, or None if the sentence should not name a view.
        members: Whether to name the members of an installed view.
        sender: Whether to name the reported sender of a delivered message.
        within: A group whose name the sentence leaves out.
    """
    if (group := recorded_group(event)) != getattr(event, "group", DEFAULT_GROUP):
        event = attrs.evolve(event, group=group)  # type: ignore[arg-type]
    sentence = str(sentence_of(event, members=False, within=within))
    where = _where(view)
    match event:
        case Installed() if members:
            return f"{sentence}, with the members {listed(event.view.members)}"
        case Multicasted():
            return f"{sentence}{where}"
        case Delivered():
            origin = f", and is told that it is from {event.sender}" if event.sender and sender else ""
            return f"{sentence}{where}{origin}"
    return sentence


def _where(view: View | None) -> str:
    if view is None:
        return ""
    return f" in view {view.id}" if view.id else ", and is in no view"


def at(*events: ServiceEvent) -> str:
    """Returns the line numbers of `events` as a phrase such as "(lines 3 and 7)"."""
    lines = [str(event.line) for event in events]
    return f"({'lines' if len(lines) > 1 else 'line'} {listed(lines)})"


class Evidence:
    """The events that show a violation, with helper methods for writing its explanation.

    The events are in the order of the file, unless a message would then be delivered before it is multicast. `record`
    is the trace that they come from.
    """

    def __init__(self, record: Record, violation: Violation, events: Sequence[ServiceEvent]) -> None:
        self.record = record
        self.violation = violation
        self.events = tuple(events)
        self.processes = tuple(dict.fromkeys(event.process for event in events))

    def told(self, event: ServiceEvent) -> str:
        """Returns a sentence that describes `event`, with only the details that matter to the violated guarantee."""
        guarantee, view = self.violation.guarantee, self.view_of(event)
        return told(
            event,
            view if view and (view.id or event.line == self.violation.line) else None,
            members=guarantee in ABOUT_MEMBERS,
            sender=guarantee == "SenderIntegrity",
            within=self.violation.group,
        )

    def view_of(self, event: ServiceEvent) -> View | None:
        """Returns the view in which an event happens; None if the guarantee is not about views."""
        if "install" not in GUARANTEES[self.violation.guarantee].needs or isinstance(event, Installed):
            return None
        if self.violation.unless or self.violation.guarantee == "CleanFailureAcrossGroups":
            return None
        turn = self.record.last_view_change(event, self.violation.group)
        return turn.view if isinstance(turn, Installed) else View(id=0, members=())

    def are_processes(self, names: Sequence[str]) -> bool:
        """Returns whether all `names` are known to be processes, and not groups.

        A name is known as a process if it has an event in the evidence, or is a member of a view there.
        """
        return {*self.processes}.union(*(event.view.members for event in self.of(Installed))).issuperset(names)

    def number(self, event: ServiceEvent) -> int:
        """Returns the number of the view in which an event happens, or 0 if there is none."""
        view = self.view_of(event)
        return view.id if view else 0

    def of(self, kind: type[KindOfEvent], process: str | None = None) -> list[KindOfEvent]:
        """Returns the events of the class `kind`.

        If `process` is given, only the events of that process are returned.
        """
        return [e for e in self.events if isinstance(e, kind) and process in (None, e.process)]

    def one(self, kind: type[KindOfEvent], process: str | None = None) -> KindOfEvent:
        """Returns the first event of a kind. Raises LookupError if there is none."""
        return first(self.of(kind, process))

    def two(self, kind: type[KindOfEvent], process: str | None = None) -> tuple[KindOfEvent, KindOfEvent]:
        """Returns the first two events of a kind. Raises LookupError if there are fewer than two."""
        return first(pairwise(self.of(kind, process)))

    def multicast_of(self, event: Delivered | ToldSafe) -> Multicasted:
        """Returns the multicast of an event's message. Raises LookupError if there is none."""
        return first(each for each in self.of(Multicasted) if key_of(each) == key_of(event))

    def moves(self) -> Iterator[Move]:
        """Yields each pair of consecutive installs by the same process."""
        for process in self.processes:
            for source, target in pairwise(self.of(Installed, process)):
                yield Move(source, target)


def first(events: Iterable[Found]) -> Found:
    """Returns the first element. Raises LookupError if there is none."""
    for each in events:
        return each
    raise LookupError("the events do not have the shape that the argument expects")
