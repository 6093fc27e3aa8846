"""`vsync replay` for a scenario, which is given as its `.story` file or as the golden trace beside that file.

A golden trace has no moves, so it cannot be repeated by itself. But the steps of its scenario determine the moves. So
the scenario is run, and its events are compared with the trace, as by `vsync scenario --golden`.
"""

from collections.abc import Iterator
from itertools import islice
from pathlib import Path
from typing import Any, Self

import attrs
from rich.text import Text

from vsync.cli.layout import command, counted
from vsync.cli.outcome import Exit, Outcome
from vsync.sim.replaying.comparison import Difference
from vsync.sim.replaying.golden import first_golden_difference, golden_path
from vsync.sim.replaying.replay import ReplayResult
from vsync.sim.scenario import SUFFIX, read_scenario
from vsync.sim.scenario_runner import SOURCE, ScenarioResult, run_scenario
from vsync.traces.format import open_trace

PASSED = "passed"
"""The result of a scenario that holds, and has no golden trace."""


def scenario_behind(file: Path) -> Path | None:
    """Return the scenario that a file is, or whose golden trace it is. A trace with moves needs no scenario."""
    if file.suffix.lower() == SUFFIX:
        return file
    if file.suffix != ".jsonl" or not file.with_suffix(SUFFIX).is_file():
        return None
    with open_trace(file) as reader:
        has_moves = any("move" in fields for _, fields in islice(reader.objects(), 1))
        return file.with_suffix(SUFFIX) if reader.header.source == SOURCE and not has_moves else None


def scenarios_in(folder: Path) -> list[Path]:
    """Return the scenarios in and below a folder; none if it also has other traces, which would be skipped."""
    scenarios = sorted(folder.rglob(f"*{SUFFIX}"))
    others = set(folder.rglob("*.jsonl*")) - set(map(golden_path, scenarios))
    return [] if others else scenarios


@attrs.frozen(kw_only=True)
class ScenarioReplay:
    """A run of a scenario, and how it compares with the golden trace.

    Attributes:
        file: The scenario's file.
        run: Its run.
        golden: The golden trace, or None if there is none.
        release: The version that wrote that trace.
        difference: The first event in which the run differs from it.
    """

    file: Path
    run: ScenarioResult
    golden: Path | None = None
    release: str | None = None
    difference: Difference | None = None

    @classmethod
    def of(cls, file: Path) -> Self:
        """Run a scenario, and compare it. Raises InputError if it or its golden trace cannot be read."""
        run, golden = run_scenario(read_scenario(file)), golden_path(file)
        if not golden.is_file():
            return cls(file=file, run=run)
        with open_trace(golden) as reader:
            release = reader.header.release
        difference = first_golden_difference(golden, run.lines)
        return cls(file=file, run=run, golden=golden, release=release, difference=difference)

    @property
    def moves(self) -> int:
        """How many moves the run has."""
        return sum("move" in line for line in self.run.lines)

    @property
    def result(self) -> str:
        """The result, as JSON has it."""
        if self.run.failures:
            return ReplayResult.FAILED
        if self.difference:
            return ReplayResult.DIFFERS
        return ReplayResult.EQUIVALENT if self.golden else PASSED

    def summary(self, name: str, *, has_shown_lines: bool) -> Iterator[Text]:
        """Yield the verdict on the file `name`."""
        if has_shown_lines:
            writing = command("vsync", "scenario", self.file, "-o", "run.jsonl")
            yield Text(f"The line numbers of the steps are those of the full trace: {writing}", "dim")
        for failure in self.run.failures:
            yield Text(f"{name}: the scenario does not hold: {failure}", "bold red")
        moves = f"{counted(self.moves, 'move')} of the scenario"
        if self.golden is None:
            if self.run.holds:
                yield Text(f"{name}: {moves} made, and it holds. It has no golden trace to compare with.", "green")
        elif self.difference:
            yield Text(f"{name}: the replay differs from {self.golden.name} at {self.difference}", "bold red")
        elif self.run.holds:
            yield Text(f"{name}: {moves} repeated, and every process observes the events as recorded.", "green")

    def outcome(self, name: str) -> Outcome:
        """Return the exit code and the JSON for the file `name`."""
        fields: dict[str, Any] = {
            "file": name,
            "result": str(self.result),
            "release": self.release,
            "moves": self.moves,
            "skipped": 0,
            "lines": len(self.run.lines),
            "truncated": False,
            "difference": attrs.asdict(self.difference) if self.difference else None,
            "departure": None,
            "failure": {"line": None, "sentence": self.run.failures[0]} if self.run.failures else None,
            "stop": None,
        }
        return Outcome(exit=Exit.VIOLATED if self.run.failures or self.difference else Exit.HOLDS, fields=fields)
