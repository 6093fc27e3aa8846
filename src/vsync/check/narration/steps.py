"""Represents a run as a list of numbered steps. Terminals and web pages show the same numbers and sentences."""

from __future__ import annotations

from collections.abc import Iterator
from typing import Any

from attrs import evolve, field, frozen


@frozen
class Told:
    """One sentence in the description of a step of a run.

    Attributes:
        text: The sentence, without a full stop.
        process: The process at which the event happens, or "" if the sentence is not about an event. Only events are
            searched, and listed in JSON.
        wordings: The descriptions of the event for scripts, mostly with addresses. JSON has the first, and a search
            matches any of them.
        line: The number of the event's line in the trace, if that is to be shown.
        is_crash: Whether a process or a site fails here. An orderly stop does not count.
        is_hidden: Whether the sentence is about internals that the user has not asked to see.
        drawn: The trace lines that a web page draws for this sentence if it has no trace. The ``label`` of a message is
            its name.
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
    """The description of one step of a run: an input to a site or to an application, and its consequences.

    Attributes:
        number: The position of the step among the steps that are shown, from 1. The setup of a scenario is step 0.
        sentences: What happens, in order.
        words: The description of the input for JSON output.
        at_ms: The time since the run began, if the run has times. ``time`` is the text that shows this time.
        line: The first line of the step in the trace.
        place: Where to look for more: a line of the trace or of the program, or the time of day.
        details: Further lines for a terminal, such as the actions of the protocols.
        introduction: Lines that say which run this is, if this is its first step.
        is_hidden: Whether the step is skipped when the user steps through the run.
        source: The object from which this description was made.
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
        """The sentences that describe an event at a process, including hidden sentences."""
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
        """Yield each visible sentence for printing, as a tuple of its left margin, the sentence and a suffix.

        The first margin has the number and the time of the step, and later margins are blank. The suffix refers to a
        line or another source, as in "(line 7)", or is empty.
        """
        margin = f"{'' if self.number is None else self.number:4}  {self.time}{'  ' * bool(self.time)}"
        place = self.place
        for told in self.shown:
            place = f"line {told.line}" if told.line else place
            yield margin, told, place and f"   ({place})"
            margin, place = " " * len(margin), ""

    def events_as_json(self) -> list[str]:
        """Return the descriptions of the step's visible events, in the wording for JSON output."""
        return [each.wordings[0] for each in self.shown if each.process]

    def revealed(self) -> ToldStep:
        """Return the step with nothing hidden."""
        return evolve(self, is_hidden=False, sentences=tuple(evolve(each, is_hidden=False) for each in self.sentences))


def seconds_text(milliseconds: int | None) -> str:
    """Return a time as a text such as "1.250 s", which `--until` also accepts. Return "" for None."""
    return "" if milliseconds is None else f"{milliseconds / 1000:.3f} s"
