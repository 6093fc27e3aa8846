"""Chooses the events that are needed to draw some steps exactly as they would look in a picture of the whole run.

The needed events are:

- the events of the chosen steps;
- the rare events, such as installs, and the first and last events of each process, which decide seats and exclusions;
- the last few deliveries of each process before the chosen steps, which its card names;
- the multicast and the delivery of each packet that is in flight during the chosen steps;
- the same two events for a packet that first brings its receiver onto the stage;
- the same two events for the last packet from each sender, because the sender's seat stays occupied until it arrives.

Of all other events, the model knows only how many there are (`Omitted`).
"""

from __future__ import annotations

from array import array
from bisect import bisect_left, bisect_right
from collections import defaultdict
from collections.abc import Collection, Iterable, Iterator, Sequence
from functools import cached_property
from itertools import groupby, pairwise

from vsync.check.narration import Names
from vsync.check.show.flushes import Flush
from vsync.check.show.model import DELIVERED_KEPT, Model, Omitted, StepIndex, source_text
from vsync.check.show.moments import NOT_DRAWN
from vsync.check.show.parts.outline import DELIVERED, SAFE, SENT, Outline
from vsync.check.show.steps import Exclusion, Stopped, moments_of, steps_of_events
from vsync.traces.format import Crashed, ServiceEvent
from vsync.traces.record import Record


class Excerpt:
    """Divides an outline into steps, and collects the events that are needed to draw some of these steps.

    The arguments are those of `Model`. Select steps with the help of `index`, pass them to `choose`, and then get the
    model from `models_of`.
    """

    def __init__(
        self,
        outline: Outline,
        *,
        group: str | None,
        marked: Sequence[int],
        flushes: Sequence[Flush] = (),
        in_line_order: bool,
        names: Names,
    ) -> None:
        self._outline, self._group, self._marked, self._names = outline, group, marked, names
        self._flushes = [flush for flush in flushes if group in (None, flush.group)]
        self._in_line_order = in_line_order
        self._moment = moment = moments_of(outline, self._flushes, names, in_line_order=in_line_order)
        self.needed = {line for line in self._landmarks() if moment[line] != NOT_DRAWN}
        """The lines that the model needs."""
        # Exclusions and flushes may add steps without an event.
        landmarks = Record(map(outline.stand_in, self.needed))
        steps = steps_of_events(
            landmarks, landmarks.events, group, self._flushes, in_line_order=in_line_order, names=names, moments=moment
        )
        self._ends: defaultdict[str, list[float]] = defaultdict(list)  # by name
        for step in steps:
            for item in step.items:
                if isinstance(item, Crashed | Exclusion | Stopped):
                    self._ends[item.process].append(step.moment)
        of_lines = array("i", map(moment.__getitem__, outline.lines))
        self._moments = sorted({*of_lines, *(step.moment for step in steps)}) or [0]  # the moment of each step
        place = {each: index for index, each in enumerate(self._moments)}
        self.index = StepIndex(outline.lines, array("I", map(place.__getitem__, of_lines)), len(place))
        self._chosen: Collection[int] = ()

    def choose(self, steps: Collection[int]) -> None:
        """Selects the steps to draw, and adds the lines of all events that their picture depends on to `needed`."""
        outline, moment, moments = self._outline, self._moment, self._moments
        self._chosen = steps
        stretches = [(moments[first], moments[last]) for first, last in _stretches(steps)]
        sent_at, messages, owners, again = outline.sent_at, outline.messages, outline.owners, outline.sent_again
        for process, lines in outline.logs.items():
            delivered = self._delivered[process]
            sent, last_from = array("i"), {}  # each delivery's multicast moment; by sender, the last delivery
            for line in delivered:
                multicast = sent_at[messages[line]]
                sent.append(at := moment[multicast])
                if NOT_DRAWN < at < moment[line] and not (again and messages[line] in again):
                    last_from[owners[multicast]] = line
            self.needed.update(last_from.values())
            # When a process ends, its card is reset at the next event under the same name. The end may be that of an
            # earlier incarnation, so include the events around each end.
            for end in self._ends.get(self._names.of(process), ()):
                for own in (delivered, lines):
                    after = bisect_left(own, end, key=moment.__getitem__)
                    self.needed.update(own[max(0, after - 1) : after + 3])
            for begins, ends in [(moment[lines[0]], moment[lines[0]]), *stretches]:
                first = bisect_left(lines, begins, key=moment.__getitem__)
                self.needed.update(lines[first : bisect_right(lines, ends, key=moment.__getitem__)])
                first = bisect_left(delivered, begins, key=moment.__getitem__)
                self.needed.update(delivered[max(0, first - DELIVERED_KEPT) : first])
                later = zip(delivered[first:], sent[first:], strict=True)
                self.needed.update([line for line, at in later if NOT_DRAWN < at <= ends])
        self.needed.update([line for line in outline.multicasts_of(self.needed) if moment[line] != NOT_DRAWN])

    def _model(self, record: Record, sources: dict[int, str]) -> tuple[Model, Collection[int]]:
        """Builds the `Model` of this excerpt, and returns it with the indexes that the chosen steps have in that
        model.
        """
        outline, names, needed = self._outline, self._names, self.needed
        multicasts = sorted(outline.of_kind(SENT, outline.lines), key=self._moment.__getitem__)
        messages: Iterable[str] = map(
            outline.names_of_messages().__getitem__, map(outline.messages.__getitem__, multicasts)
        )
        deliveries: dict[int, int] = {}
        for delivered in self._delivered.values():
            kept = [place for place, line in enumerate(delivered) if line in needed]
            deliveries |= {delivered[b]: b - a - 1 for a, b in pairwise([-1, *kept]) if b > a + 1}
        omitted = Omitted(
            moments=self._moment,
            steps=self._moments,
            whole=self.index,
            deliveries=deliveries,
            messages=map(names.of, messages) if names.known or names.by_node else messages,
        )
        events = [event for event in record.events if event.line in needed]
        model = Model(
            record, events, group=self._group, marked=self._marked, flushes=self._flushes,
            in_line_order=self._in_line_order, names=names, omitted=omitted, sources=sources,
        )  # fmt: skip
        chosen = self._chosen
        if isinstance(chosen, range):
            first = bisect_left(model.places, chosen.start)
            return model, range(first, first + len(chosen))
        return model, {bisect_left(model.places, step) for step in chosen}

    @cached_property
    def _delivered(self) -> dict[str, array[int]]:
        return {process: self._outline.of_kind(DELIVERED, lines) for process, lines in self._outline.logs.items()}

    def _landmarks(self) -> Iterator[int]:
        """Yields the lines of the events that are needed whichever steps are drawn, such as installs and crashes.

        Some of these lines may belong to other groups.
        """
        outline = self._outline
        yield from outline.rare
        yield from self._marked
        for lines in outline.logs.values():
            kinds = bytes(map(outline.kinds.__getitem__, lines))
            yield from (lines[kinds.index(kind)] for kind in (SENT, DELIVERED, SAFE) if kind in kinds)
            yield lines[-1]
        for flush in self._flushes:  # it begins and ends just before the next event
            following = outline.lines if self._in_line_order else outline.logs.get(flush.process, ())
            for line in (flush.begins, flush.ends or flush.begins):
                place = bisect_left(following, line)
                yield from following[place : place + 1]


def models_of(excerpts: Sequence[Excerpt], whole: Outline) -> list[tuple[Model, Collection[int]]]:
    """Returns the `Model` of each excerpt, together with the indexes that its chosen steps have in that model.

    The trace is read only once for all the excerpts.
    """
    events: list[ServiceEvent] = []
    sources: dict[int, str] = {}
    for event, fields in whole.read(set[int]().union(*(each.needed for each in excerpts))):
        events.append(event)
        if fields:
            sources[event.line] = source_text(fields)
    record = Record(events)
    return [each._model(record, sources) for each in excerpts]


def _stretches(steps: Collection[int]) -> Iterator[tuple[int, int]]:
    """Splits `steps` into runs of consecutive numbers, and yields the first and the last step of each run."""
    for _, run in groupby(enumerate(sorted(steps)), key=lambda pair: pair[1] - pair[0]):
        stretch = [step for _, step in run]
        yield stretch[0], stretch[-1]
