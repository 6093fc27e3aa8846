"""A step of a replay as it is shown: what came from outside, the events that it caused, and the protocol's actions.

`replay_moves` makes such steps from the moves of a trace, and `replay_inputs` from the inputs of recordings.
"""

from __future__ import annotations

from collections.abc import Iterable
from typing import Any

from attrs import define, evolve, field, frozen
from rich.text import Text

from vsync.sim.replaying.comparison import NumberedLine
from vsync.sim.world import Line

_MULTICAST_MODULES = ("Flush", "CbcastLists", "Abcast", "Gbcast")
"""The modules whose actions change the variables of one state machine."""


@frozen(kw_only=True)
class ToldEvent:
    """An event that a process sees, in words.

    Attributes:
        process: The name of that process.
        text: The sentence that is shown.
        line: The number of its line in the trace, if it has one.
        other_wordings: Further sentences that a search finds it by: with addresses, or with the whole body.
        is_crash: Whether a process or a site fails here.
        is_hidden: Whether it is internal, and the user has not asked for that.
    """

    process: str
    text: str
    line: int | None = None
    other_wordings: tuple[str, ...] = ()
    is_crash: bool = False
    is_hidden: bool = False


@frozen(kw_only=True)
class ToldStep:
    """A move or an input, with its consequences.

    Attributes:
        number: The number in front of it.
        at_ms: Its time since the run began, if the run has times.
        heading: What came from outside. It is empty in a trace that has only events.
        place: Where it stands in its file.
        events: What processes see, in order.
        details: Further lines: the actions of the protocols, and notes on the replay.
        introduction: Lines that explain the run, if this is its first step.
        is_hidden: Whether stepping skips it.
        source: The step of the replay that this one tells.
    """

    number: int
    at_ms: int | None = None
    heading: str = ""
    place: str = ""
    events: tuple[ToldEvent, ...] = ()
    details: tuple[Text, ...] = ()
    introduction: tuple[str, ...] = ()
    is_hidden: bool = False
    source: Any = field(default=None, eq=False, repr=False)

    def text(self) -> Text:
        """Return the lines of the step, without its introduction."""
        lines = []
        if self.heading:
            time = "" if self.at_ms is None else f"{seconds_text(self.at_ms)}  "
            place = f"   ({self.place})" if self.place else ""
            lines.append(Text.assemble(f"{self.number:4}  {time}", (self.heading, "bold"), (place, "dim")))
        for event in self.events:
            if not event.is_hidden:
                place = f"   (line {event.line})" if event.line else ""
                lines.append(Text.assemble((f"      * {event.text}", "green"), (place, "dim")))
        return Text("\n").join([*lines, *self.details])

    def revealed(self) -> ToldStep:
        """Return the step with nothing hidden."""
        return evolve(self, is_hidden=False, events=tuple(evolve(event, is_hidden=False) for event in self.events))

    def sentences(self) -> list[str]:
        """Return the events that are shown."""
        return [event.text for event in self.events if not event.is_hidden]


@define
class ActionFormatter:
    """Formats the protocol actions of one run, in order.

    Attributes:
        with_actions: Whether to show actions.
        with_variables: Whether to show them with the variables that they changed.
    """

    with_actions: bool = False
    with_variables: bool = False
    _variables: dict[tuple[str, ...], dict[str, Any]] = field(factory=dict)

    @property
    def is_on(self) -> bool:
        """Whether actions are shown at all."""
        return self.with_actions or self.with_variables

    def texts(self, lines: Iterable[NumberedLine]) -> list[Text]:
        """Return the actions among these lines, if they are to be shown."""
        return [self._action(number, fields) for number, fields in lines if self.is_on and "action" in fields]

    def _action(self, number: int, fields: Line) -> Text:
        who = str(fields.get("process") or fields.get("site") or "?")
        arguments = ", ".join(f"{name} = {shown(value)}" for name, value in _object(fields, "arguments").items())
        text = Text.assemble(
            f"      {who} ",
            (str(fields["action"]), "cyan"),
            f"({arguments})" if arguments else "",
            (f"   (line {number})", "dim"),
        )
        known = self._variables.setdefault((who, *_machine_of(fields)), {})
        for name, value in _object(fields, "variables").items() if self.with_variables else ():
            if name not in known or known[name] != value:
                before = f"{shown(known[name])} -> " if name in known else ""
                text.append_text(Text.assemble("\n            ", (name, "yellow"), f": {before}{shown(value)}"))
            known[name] = value
        return text


def seconds_text(milliseconds: int) -> str:
    """Return a time of a run as it is shown, and as `--until` takes it."""
    return f"{milliseconds / 1000:.3f} s"


def shown(value: Any) -> str:
    """Format a value of a trace more briefly than JSON does; a view is shown as its number and members."""
    match value:
        case None:
            return "none"
        case {"id": number, "sites": list(sites), "group": group, "members": list(members)}:
            return f"site view {number} [{_names(sites)}] with group view {group} [{_names(members)}]"
        case {"id": number, "members": list(members)}:
            return f"view {number} [{_names(members)}]"
        case {"ballot": ballot, "view": view}:
            return f"ballot {ballot} for {shown(view)}"
        case dict():
            return "{" + ", ".join(f"{name}: {shown(item)}" for name, item in value.items()) + "}"
        case list() | tuple():
            return "[" + ", ".join(shown(item) for item in value) + "]"
        case _:
            return str(value)


def _machine_of(fields: Line) -> tuple[str, ...]:
    """Return which state machine of a site or process took an action. Their variables may have the same names."""
    module = str(fields["action"]).partition("!")[0]
    if module == "Link" and "sender" in _object(fields, "variables"):
        return module, str(_object(fields, "arguments").get("q"))
    return "Flush" if module in _MULTICAST_MODULES else module, str(fields.get("group"))


def _object(fields: Line, name: str) -> dict[str, Any]:
    value = fields.get(name)
    return value if isinstance(value, dict) else {}


def _names(values: Iterable[object]) -> str:
    return ", ".join(str(value) for value in values) or "nobody"
