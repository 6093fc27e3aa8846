"""Prints a step of a run (`vsync.check.narration.steps`), the actions in it, and the variables after it."""

from __future__ import annotations

from collections.abc import Iterable, Iterator
from typing import Any

from attrs import define, field
from rich.text import Text

from vsync.check.narration import Names
from vsync.check.narration.steps import ToldStep
from vsync.sim.replaying.comparison import NumberedLine
from vsync.sim.replaying.move_words import shown
from vsync.sim.world import Line
from vsync.site import Site
from vsync.types import Address

Variables = dict[str, dict[str, Any]]
"""The variables of a site's protocols under their TLA+ names, by module."""

_MULTICAST_MODULES = ("Flush", "CbcastLists", "Abcast", "Gbcast")
"""The modules whose actions change the variables of one state machine."""


def text_of(step: ToldStep) -> Text:
    """Return the lines of a step, without its introduction. Its events are green."""
    lines = [
        Text.assemble((margin, "bold"), (told.text, "green" if told.process else ""), (place, "dim"))
        for margin, told, place in step.rows()
    ]
    return Text("\n").join([*lines, *step.details])


def variables_of(site: Site) -> Variables:
    """Return what a site holds now."""
    machines: dict[str, Any] = {"SiteViews": site.views, "FailureDetector": site.detector}
    machines |= {", ".join(_MULTICAST_MODULES): site.multicasts, "Groups": site.groups, "StateTransfer": site.transfers}
    return {module: machine.snapshot() for module, machine in machines.items() if machine is not None}


def holdings(site: Address, names: Names, variables: Variables) -> Iterator[Text]:
    """Yield the lines that show the variables of a site."""
    who = f"site {site}" if names.of(site) == str(site) else f"{names.of(site)} (site {site})"
    yield Text(f"After this step, {who} holds:")
    for module, values in variables.items():
        if values:
            yield Text(f"      {module}", "cyan")
        for name, value in values.items():
            yield Text.assemble("            ", (name, "yellow"), f": {shown(value)}")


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


def _machine_of(fields: Line) -> tuple[str, ...]:
    """Return which state machine of a site or process took an action. Their variables may have the same names."""
    module = str(fields["action"]).partition("!")[0]
    if module == "Link" and "sender" in _object(fields, "variables"):
        return module, str(_object(fields, "arguments").get("q"))
    return "Flush" if module in _MULTICAST_MODULES else module, str(fields.get("group"))


def _object(fields: Line, name: str) -> dict[str, Any]:
    value = fields.get(name)
    return value if isinstance(value, dict) else {}
