"""The steps of a run. A terminal prints this list, and a page draws it, with the same numbers and sentences."""

from __future__ import annotations

from typing import Any

from attrs import evolve, field, frozen

from vsync.traces.format import ServiceEvent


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
        drawn: What a page draws for it, if the page has no trace to draw. ``label`` is then the name of its message.
    """

    text: str
    process: str = ""
    wordings: tuple[str, ...] = ()
    line: int | None = None
    is_crash: bool = False
    is_hidden: bool = False
    drawn: tuple[ServiceEvent, ...] = ()
    label: str = ""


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

    def events_as_json(self) -> list[str]:
        """Return the events that are shown."""
        return [each.wordings[0] for each in self.shown if each.process]

    def revealed(self) -> ToldStep:
        """Return the step with nothing hidden."""
        return evolve(self, is_hidden=False, sentences=tuple(evolve(each, is_hidden=False) for each in self.sentences))


def seconds_text(milliseconds: int | None) -> str:
    """Return a time of a run as it is shown, and as `--until` takes it."""
    return "" if milliseconds is None else f"{milliseconds / 1000:.3f} s"
