"""The table of the kill matrix in `README.md`, beside this module; `vsync dev mutants --write` renews it."""

from __future__ import annotations

import re
from collections import Counter
from collections.abc import Iterator, Mapping
from pathlib import Path
from typing import Final

from vsync.dev.mutants.catalogue import CODE
from vsync.dev.mutants.hunt import JUDGES, Row
from vsync.engines.models import load_models
from vsync.errors import EngineError
from vsync.locate import spec_directory
from vsync.traces.writer import write_whole

PAGE: Final = Path(__file__).with_name("README.md")
HEADING: Final = "## The matrix"


def renew_summary(rows: Mapping[str, Row], page: Path = PAGE) -> Path:
    """Writes the table of the kill matrix into the page, and returns its path.

    Raises EngineError if the page has no place for the table.
    """
    old = page.read_text(encoding="utf-8")
    before, found, rest = old.partition(f"{HEADING}\n\n")
    if not found:
        raise EngineError(f"expected the heading {HEADING!r} in {page}, came none; put it back")
    after = re.sub(r"(\|[^\n]*\n)*", "", rest, count=1)
    new = before + found + "".join(lines(rows)) + after
    if new != old:
        write_whole(page, new)
    return page


def lines(rows: Mapping[str, Row]) -> Iterator[str]:
    """Yields the lines of the table: for each state machine, the number of mutants that each judge kills first."""
    planted: Counter[str] = Counter()
    for model in load_models(spec_directory()):
        planted[model.checks] += model.kind == "planted bug"
    machines = list(dict.fromkeys(mutant.machine for mutant in CODE.values()))
    yield f"| machine | mutants | {' | '.join(JUDGES)} | none | planted bugs of the specification |\n"
    yield f"|---|---|{'---|' * len(JUDGES)}---|---|\n"
    for machine in machines:
        names = [mutant.name for mutant in CODE.values() if mutant.machine == machine]
        yield _line(machine, names, rows, planted[machine])
    others = sum(planted.values()) - sum(planted[machine] for machine in machines)
    yield _line("together", list(CODE), rows, sum(planted.values()) - others, others)


def _line(what: str, names: list[str], rows: Mapping[str, Row], planted: int, others: int = 0) -> str:
    first = Counter(killed.judge if (killed := rows[name].killed) else "" for name in names if name in rows)
    cells = [str(first[judge] or "") for judge in (*JUDGES, "")]
    more = f" and {others} of other modules" if others else ""
    return f"| {what} | {len(names)} | {' | '.join(cells)} | {planted or ''}{more} |\n"
