"""For each guarantee, the mutants that only this guarantee notices: they show that none is redundant.

A mutant of the code counts if its runs violate this guarantee and no other. Violations that necessarily follow from it
(``vsync.check.guarantees.properties.FOLLOWS``) are ignored. The small bad traces in `traces/bad` count in the same way.

Spec: VSProperties.
"""

from __future__ import annotations

from collections.abc import Mapping
from typing import Final

from attrs import frozen
from rich.table import Table
from rich.text import Text

from vsync.check.checker import check_file
from vsync.check.guarantees.properties import GUARANTEES
from vsync.files.locate import traces_directory
from vsync_dev.mutants.matrix import Row

NOT_IN_CODE: Final[dict[str, str]] = {
    "DeliveryIntegrity": "the simulator stops with an error if a message is delivered that no process multicast",
    "SenderIntegrity": "the name of a message includes its sender, so a forged sender makes it another message",
}
"""Guarantees that no mutant of the code can break in the simulator, and why."""


@frozen(kw_only=True)
class OnlyKiller:
    """The mutants and the bad traces that only one guarantee notices; if there are no mutants, the reason."""

    code: tuple[str, ...]
    traces: tuple[str, ...]
    reason: str


def found(rows: Mapping[str, Row]) -> dict[str, OnlyKiller]:
    """Returns for each guarantee the mutants among these rows, and the bad traces, that it alone notices."""
    traces = _bad_traces()
    return {
        name: OnlyKiller(
            code=tuple(mutant for mutant, row in rows.items() if set(row.violates) == {name}),
            traces=tuple(trace for trace, violated in traces.items() if violated == {name}),
            reason=_reason(name, rows),
        )
        for name in GUARANTEES
    }


def _reason(name: str, rows: Mapping[str, Row]) -> str:
    """The reason why a guarantee is the only killer of no mutant; empty if there is such a mutant."""
    if any(set(row.violates) == {name} for row in rows.values()):
        return ""
    if name in NOT_IN_CODE:
        return NOT_IN_CODE[name]
    with_it = sorted(mutant for mutant, row in rows.items() if name in row.violates)
    if not with_it:
        return "none of these mutants breaks it"
    others = {other for mutant in with_it for other in rows[mutant].violates} - {name}
    return f"the mutants that break it ({', '.join(with_it)}) also break {', '.join(sorted(others))}"


def _bad_traces() -> dict[str, set[str]]:
    """Each bad trace, and the guarantees that it violates."""
    bad = traces_directory() / "bad"
    return {
        path.relative_to(bad).with_suffix("").as_posix(): {each.guarantee for each in check_file(path).violations}
        for path in sorted(bad.rglob("*.jsonl"))
    }


def table(killers: Mapping[str, OnlyKiller]) -> Table:
    """A table of the guarantees with the mutants and traces that only they notice."""
    shown = Table("Guarantee", "Mutants that only it notices", "Bad traces that only it notices", "Why no mutant")
    for name, killer in killers.items():
        cells = (name, ", ".join(killer.code), ", ".join(killer.traces), killer.reason)
        shown.add_row(*map(Text, cells))
    return shown
