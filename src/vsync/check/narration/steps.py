"""The steps of a run. A terminal prints this list, and a page draws it, with the same numbers and sentences."""

from __future__ import annotations

from collections.abc import Iterator
from typing import Any

from attrs import evolve, field, frozen


@frozen
class Told:
    """One sentence of a step.

    Attributes:
        text: The sentence, without a full stop.
        process: The process that sees this, if it is an event. Only events are searched, and listed in JSON.
        wordings: The event as scripts know it, mostly with addresses. JSON has the first, and a search finds all.
        line: The number of the event's line in the trace, if that is to be shown.
        is_crash: Whether a process or a site fails here. One that merely ends does not.
        is_hidden: Whether it is internal, and the user has not asked for that.
        drawn: What a page without a trace draws for it, as lines of a trace. The ``label`` of a message is its name.
    """

    text: str
    process: str = ""
    wordings: tuple[str, ...] = ()
    line: int | None = None
    is_crash: bool = False
    is_hidden: bool = False
    drawn: tuple[dict[str, Any], ...] = ()


@frozen(kw_only=True)
class ToldStep:
    """One input to a site or to an application, and its consequences.

    Attributes:
        number: Its place among the steps that are shown, from 1. The setup of a scenario is step 0.
        sentences: What happens, in order.
        words: The input as JSON has it.
        at_ms: Its time since the run began, if the run has times. ``time`` is how that is written.
        line: The first of its lines in the trace.
        place: Where to look for more: a line of the trace or of the program, or the time of day.
        details: Further lines for a terminal, such as the actions of the protocols.
        introduction: Lines that say which run this is, if this is its first step.
        is_hidden: Whether stepping skips it.
        source: What it was made from.
    """

    number: int | None = None
    sentences: tuple[Told, ...] = ()
    words: str = ""
    at_ms: int | None = None
    time: str = ""
    line: int = 0
    place: str = ""
    details: tuple[Any, ...] = ()
    introduction: tuple[str, ...] = ()
    is_hidden: bool = False
    source: Any = field(default=None, eq=False, repr=False)

    @property
    def events(self) -> list[Told]:
        """The sentences about what processes see, hidden or not."""
        return [each for each in self.sentences if each.process]

    @property
    def shown(self) -> list[Told]:
        """The sentences that are not hidden."""
        return [each for each in self.sentences if not each.is_hidden]

    @property
    def caption(self) -> str:
        """The step as one paragraph."""
        return " ".join(f"{each.text}." for each in self.shown)

    def rows(self) -> Iterator[tuple[str, Told, str]]:
        """Yield the sentences as they are printed. The first has the number and the time before it, and the place."""
        margin = f"{'' if self.number is None else self.number:4}  {self.time}{'  ' * bool(self.time)}"
        place = self.place
        for told in self.shown:
            place = f"line {told.line}" if told.line else place
            yield margin, told, place and f"   ({place})"
            margin, place = " " * len(margin), ""

    def events_as_json(self) -> list[str]:
        """Return the events that are shown."""
        return [each.wordings[0] for each in self.shown if each.process]

    def revealed(self) -> ToldStep:
        """Return the step with nothing hidden."""
        return evolve(self, is_hidden=False, sentences=tuple(evolve(each, is_hidden=False) for each in self.sentences))


def seconds_text(milliseconds: int | None) -> str:
    """Return a time of a run as it is shown, and as `--until` takes it."""
    return "" if milliseconds is None else f"{milliseconds / 1000:.3f} s"
