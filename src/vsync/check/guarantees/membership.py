"""The guarantees about views and their members. Each has a checker with the name of its formula in VSProperties.

Where a log has a gap, the next install of its process counts neither as a move nor as an entry from no view
(`vsync.check.guarantees.after_gap`). The view itself is compared with all others, as usual.

Spec: VSProperties, "Membership". Paper: 2.4, 3.2; names of Chockler, Keidar, Vitenberg, Group Communication
Specifications, ACM Computing Surveys 33(4), 2001.
"""

from bisect import bisect_left, bisect_right, insort
from collections.abc import Sequence
from functools import partial

from vsync.check.guarantees.after_gap import CRASH_AFTER_GAP
from vsync.check.guarantees.past import Histories, Move, Observation, crash_in_known_view
from vsync.check.guarantees.properties import Checker, Violation, at, guarantee
from vsync.check.guarantees.succession import Succession
from vsync.traces.format import Crashed, Delivered, Installed, Left, Multicasted, ServiceEvent, Stated, View


@guarantee("VSProperties!SelfInclusion")
class SelfInclusion(Checker):
    """A process is a member of each view that it installs."""

    needs = ("install",)
    concerns = ("install",)
    unexercised = "no process installs a view"

    def check(self, now: Observation, histories: Histories) -> Violation | None:
        if not isinstance(now.event, Installed):
            return None
        self.cases += 1
        if now.event.process in now.view.members:
            return None
        return self.violation(
            f"{now.event.process} installs {now.view} at {at(now.event)} and is not a member of it", now.event
        )


@guarantee("VSProperties!LocalMonotonicity")
class LocalMonotonicity(Checker):
    """A process installs views in increasing order."""

    needs = ("install",)
    concerns = ("install",)
    unexercised = "no process installs a second view"

    def __init__(self) -> None:
        super().__init__()
        self._last: dict[str, Installed] = {}

    def check(self, now: Observation, histories: Histories) -> Violation | None:
        if not isinstance(now.event, Installed):
            return None
        last = self._last.get(now.event.process)
        self._last[now.event.process] = now.event
        if last is None:
            return None
        self.cases += 1
        if last.view.id < now.view.id:
            return None
        return self.violation(
            f"{now.event.process} installs {now.view} at {at(now.event)} "
            f"although it has installed {last.view} at {at(last)}",
            now.event,
            last,
        )


@guarantee("VSProperties!InitialViewEvent")
class InitialViewEvent(Checker):
    """Every multicast and every delivery happens in a view."""

    needs = ("install",)
    concerns = ("multicast", "deliver")
    unexercised = "nothing is multicast or delivered"

    def check(self, now: Observation, histories: Histories) -> Violation | None:
        if not isinstance(now.event, Multicasted | Delivered):
            return None
        self.cases += 1
        if now.installed is not None:
            return None
        does = "multicasts" if isinstance(now.event, Multicasted) else "delivers"
        return self.violation(
            f"{now.event.process} {does} {now.event.message} at {at(now.event)} in no view: "
            "it has installed none, or has left",
            now.event,
        )


@guarantee("VSProperties!PrimaryComponentMembership")
class PrimaryComponentMembership(Checker):
    """There is one sequence of views: some member moves from each to the next, and no process skips a view that
    excludes it.
    """

    needs = ("install",)
    concerns = ("install", "leave", "crash", CRASH_AFTER_GAP)
    unexercised = "no view is installed twice, and no two successive views are installed"

    def __init__(self) -> None:
        super().__init__()
        self._installed: dict[int, Installed] = {}
        """The first install of each view number."""
        self._numbers: list[int] = []
        """The numbers of the installed views, in order."""
        self._leaps: dict[tuple[int, int], dict[str, Move]] = {}
        """By the numbers of two views that are not consecutive: the processes that went directly between them."""
        self._succession = Succession()

    def check(self, now: Observation, histories: Histories) -> Violation | None:
        event = now.event
        if not isinstance(event, Installed):
            return self._no_survivor(now, histories)
        same = self._installed.setdefault(event.view.id, event)
        if same is event:
            insort(self._numbers, event.view.id)
        broken_link = self._no_survivor(now, histories)  # always, because violations after the first are counted too
        return self._differs(event, same) or self._goes_past(now, new=same is event) or broken_link

    def _no_survivor(self, now: Observation, histories: Histories) -> Violation | None:
        """Returns a violation if, after this event, no member of some view can have gone on to the next view."""
        crash_of = partial(crash_in_known_view, histories)
        match now.event:
            case Installed() as event:
                broken_link = self._succession.installed(event, now.move is not None or now.after_gap, crash_of)
            case Left() as event if now.after_gap:
                self._succession.left_unknown_view(event)
                return None
            case Left() as event:
                broken_link = self._succession.left(event, now.view.id, crash_of)
            case Crashed() as event if crash_of(event.process):
                broken_link = self._succession.crashed(event, crash_of)
            case _:
                return None
        if broken_link is None:
            return None
        source, target, ends = broken_link
        return self.violation(
            f"{target.process} installs {target.view} ({at(target)}), but nobody goes there from {source.view}, which "
            f"{source.process} installs ({at(source)}): {', '.join(map(_describe_non_survival, ends))}",
            now.event,
            source,
            target,
            *ends,
        )

    def _differs(self, event: Installed, same: Installed) -> Violation | None:
        """Returns a violation if the members of a newly installed view contradict another install.

        `same` is the first install of a view with this number, and must have the same members. The views with the
        previous and the next number must each share a member with the new view.
        """
        if same is not event:
            self.cases += 1
            if set(same.view.members) != set(event.view.members):
                return self.violation(
                    f"{event.process} installs {event.view} at {at(event)}, but {same.process} has installed "
                    f"other members under the same number, {same.view}, at {at(same)}",
                    event,
                    same,
                )
        for neighbour in (self._installed.get(event.view.id - 1), self._installed.get(event.view.id + 1)):
            if neighbour is None:
                continue
            self.cases += 1
            if set(neighbour.view.members).isdisjoint(event.view.members):
                return self.violation(
                    f"{event.process} installs {event.view} at {at(event)}, which shares no member with "
                    f"{neighbour.view}, installed by {neighbour.process} at {at(neighbour)}",
                    event,
                    neighbour,
                )
        return None

    def _goes_past(self, now: Observation, new: bool) -> Violation | None:
        """Returns a violation if a process has skipped a view that others have installed without it.

        For example, p goes from view 3 to view 5, although view 4 has excluded p. `new` says whether the current event
        is the first install of its view.
        """
        if (move := now.certain_move) is not None:
            source, target = move.source.view.id, move.target.view.id
            if target > source + 1:
                self._leaps.setdefault((source, target), {})[now.process.name] = move
                for number in self._numbers[bisect_right(self._numbers, source) : bisect_left(self._numbers, target)]:
                    if now.process.name not in self._installed[number].view.members:
                        return self._past(now, move, self._installed[number])
        # The view that a process went past may appear in the trace only after its move.
        if new and now.view.id != self._numbers[-1]:
            for (source, target), moves in self._leaps.items():
                if source < now.view.id < target and (left_out := moves.keys() - set(now.view.members)):
                    return self._past(now, moves[min(left_out)], self._installed[now.view.id])
        return None

    def _past(self, now: Observation, move: Move, passed: Installed) -> Violation:
        return self.violation(
            f"{move.process} goes from view {move.source.view.id} ({at(move.source)}) to {move.target.view} "
            f"({at(move.target)}), past {passed.view}, which {passed.process} installs ({at(passed)}) without it",
            now.event,
            move.source,
            move.target,
            passed,
        )


def _describe_non_survival(event: ServiceEvent) -> str:
    """Returns a phrase such as "p crashes (line 7)", for an event that keeps a process from going on to the next
    view.
    """
    match event:
        case Installed():
            return f"{event.process} comes to view {event.view.id} from no view ({at(event)})"
        case Left():
            return f"{event.process} leaves ({at(event)})"
        case _:
            return f"{event.process} crashes ({at(event)})"


@guarantee("VSProperties!AgreementOnSuccessors")
class AgreementOnSuccessors(Checker):
    """Processes that move on from the same view install the same next view, and no member of the first enters it as a
    newcomer.
    """

    needs = ("install",)
    concerns = ("install",)
    unexercised = "no two processes move on from the same view"

    def __init__(self) -> None:
        super().__init__()
        self._move_from: dict[int, Move] = {}
        """By the number of a view: the first move from it."""
        self._moves_to: dict[int, dict[View, Move]] = {}
        """By the number of a view: from which views processes have come to it."""
        self._entered: dict[int, dict[str, Installed]] = {}
        """By the number of a view: the processes that have come to it from no view."""

    def check(self, now: Observation, histories: Histories) -> Violation | None:
        if not isinstance(now.event, Installed) or now.after_gap:
            return None
        violation = self._rejoins(now, now.event)
        if violation is None and now.move is not None:
            violation = self._goes_elsewhere(now, now.move)
        return violation

    def _rejoins(self, now: Observation, event: Installed) -> Violation | None:
        """Returns a violation if a member of a view enters the next view as a newcomer, while another member goes there
        directly.

        The two installs may come in either order, so each is compared with the earlier installs of the other kind.
        """
        entered = self._entered.setdefault(event.view.id, {})
        moves = self._moves_to.setdefault(event.view.id, {})
        if now.move is None:
            entered[event.process] = event
            for move in moves.values():
                if event.process in move.source.view.members:
                    return self._enters_anew(now, move, event)
        else:
            moves.setdefault(now.move.source.view, now.move)
            for name in now.move.source.view.members:
                if name in entered:
                    return self._enters_anew(now, now.move, entered[name])
        return None

    def _enters_anew(self, now: Observation, move: Move, entry: Installed) -> Violation:
        return self.violation(
            f"{move.process} goes from {move.source.view} ({at(move.source)}) to view "
            f"{move.target.view.id} ({at(move.target)}), but {entry.process}, a member of the first, enters the "
            f"second from no view ({at(entry)})",
            now.event,
            move.source,
            move.target,
            entry,
        )

    def _goes_elsewhere(self, now: Observation, move: Move) -> Violation | None:
        other = self._move_from.setdefault(move.source.view.id, move)
        if other is move:
            return None
        self.cases += 1
        if other.target.view.id == move.target.view.id:
            return None
        return self.violation(
            f"{move.process} goes from view {move.source.view.id} ({at(move.source)}) to {move.target.view} "
            f"({at(move.target)}), but {other.process} goes from the same view ({at(other.source)}) to "
            f"{other.target.view} ({at(other.target)})",
            now.event,
            move.source,
            other.source,
            other.target,
        )


@guarantee("VSProperties!TransitionalSet")
class TransitionalSet(Checker):
    """Members of a view that meet in a later one come from the same view, unless they were partitioned or are told
    otherwise.
    """

    needs = ("install",)
    concerns = ("install",)
    unexercised = "no two processes move to the same view"

    def __init__(self) -> None:
        super().__init__()
        self._moves_to: dict[int, dict[View, dict[object, Move]]] = {}
        """By the number of a view, then by the view before it: one move for each process and `came_with` list."""
        self._told = False
        """Whether any process has been told who came with it."""

    def check(self, now: Observation, histories: Histories) -> Violation | None:
        move = now.certain_move
        if move is None:
            return None
        by_source = self._moves_to.setdefault(move.target.view.id, {})
        self.cases += bool(by_source)
        self._told |= move.target.came_with is not None
        for source, others in by_source.items():
            # Processes from the same view can be wrong about each other only if they are told something.
            if source.id == move.source.view.id and not self._told:
                continue
            for other in others.values():
                for one, two in ((move, other), (other, move)):
                    if not _is_misled(one, two):
                        continue
                    if one.target.came_with is not None:
                        return self._misinformed(now, one, two)
                    return self._from_different_views(now, move, other)
        by_source.setdefault(move.source.view, {})[move.process, move.target.came_with] = move
        return None

    def _misinformed(self, now: Observation, one: Move, two: Move) -> Violation:
        has = "has" if one.source.view.id != two.source.view.id else "has not"
        return self.violation(
            f"{one.process} goes from view {one.source.view.id} ({at(one.source)}) to {one.target.view} and is told "
            f"that {two.process} {has} come with it ({at(one.target)}), but {two.process} goes there "
            f"({at(two.target)}) from view {two.source.view.id} ({at(two.source)})",
            now.event,
            one.source,
            one.target,
            two.source,
            two.target,
        )

    def _from_different_views(self, now: Observation, move: Move, other: Move) -> Violation:
        return self.violation(
            f"{move.process} goes to {move.target.view} ({at(move.target)}) from {move.source.view} "
            f"({at(move.source)}), but {other.process} goes there ({at(other.target)}) from "
            f"{other.source.view} ({at(other.source)}), although one of them is a "
            "member of the view that the other came from",
            now.event,
            move.source,
            other.source,
            other.target,
        )


def _is_misled(one: Move, two: Move) -> bool:
    """Returns whether the process of `one` is wrong about the view from which the process of `two` comes.

    Both processes go to the same view. If the first process is told who has come with it (`came_with`), that list must
    be right. Otherwise, it assumes that the members of its old view have come with it, unless a partition has separated
    them.
    """
    here, there = one.source.view, two.source.view
    if one.target.came_with is not None:
        is_told_together = two.process in (one.process, *one.target.came_with)
        return is_told_together != (here.id == there.id)
    was_partitioned = here.id < there.id < two.target.view.id and one.process not in there.members
    return two.process in here.members and here.id != there.id and not was_partitioned


@guarantee("VSProperties!RankAgreement")
class RankAgreement(Checker):
    """All processes that install a view see its members in the same order."""

    needs = ("install",)
    concerns = ("install",)
    unexercised = "no view is installed twice"

    def __init__(self) -> None:
        super().__init__()
        self._installed: dict[tuple[int, frozenset[str]], Installed] = {}

    def check(self, now: Observation, histories: Histories) -> Violation | None:
        event = now.event
        if not isinstance(event, Installed):
            return None
        same = self._installed.setdefault((event.view.id, frozenset(event.view.members)), event)
        if same is event:
            return None
        self.cases += 1
        if same.view.members == event.view.members:
            return None
        return self.violation(
            f"{event.process} installs {event.view} at {at(event)}, but {same.process} has installed it with "
            f"the members in another order, {same.view}, at {at(same)}",
            event,
            same,
        )


@guarantee("VSProperties!RankByAge")
class RankByAge(Checker):
    """Members that stay keep their order from one view to the next, and new members rank behind them."""

    needs = ("install",)
    concerns = ("install",)
    unexercised = "no two successive views are installed"

    def __init__(self) -> None:
        super().__init__()
        self._installed: dict[int, dict[View, Installed]] = {}

    def check(self, now: Observation, histories: Histories) -> Violation | None:
        event = now.event
        if not isinstance(event, Installed):
            return None
        self._installed.setdefault(event.view.id, {}).setdefault(event.view, event)
        before, after = (self._installed.get(event.view.id + step, {}) for step in (-1, 1))
        self.cases += bool(before) + bool(after)
        pairs = [*((earlier, event) for earlier in before.values()), *((event, later) for later in after.values())]
        for earlier, later in pairs:
            if not ordered_by_age(earlier.view.members, later.view.members):
                return self.violation(
                    f"{earlier.process} installs {earlier.view} ({at(earlier)}) and {later.process} {later.view} "
                    f"({at(later)}), where a member stands before one that has been a member longer",
                    event,
                    earlier,
                    later,
                )
        return None


def ordered_by_age(before: Sequence[str], after: Sequence[str]) -> bool:
    """Returns whether the members that stay from one view to the next are listed first, and keep their order.

    `before` and `after` are the members of the two views.
    """
    remaining = set(after)
    stay = [name for name in before if name in remaining]
    return list(after[: len(stay)]) == stay


@guarantee("VSProperties!StateAtJoin")
class StateAtJoin(Checker):
    """All members begin a view with the same state of the group, new members included."""

    needs = ("state",)
    concerns = ("state",)
    unexercised = "no view has the states of two processes"

    def __init__(self) -> None:
        super().__init__()
        self._stated: dict[int, Stated] = {}

    def check(self, now: Observation, histories: Histories) -> Violation | None:
        event = now.event
        if not isinstance(event, Stated):
            return None
        other = self._stated.setdefault(event.view, event)
        if other is event:
            return None
        self.cases += 1
        if other.state == event.state:
            return None
        return self.violation(
            f"{event.process} has the state {event.state!r} in view {event.view} ({at(event)}), "
            f"but {other.process} has the state {other.state!r} in it ({at(other)})",
            event,
            other,
        )
