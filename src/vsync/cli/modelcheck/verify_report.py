"""The text of `vsync verify`: a table with a line for each check, the problems, what was left out, and the verdict."""

from collections.abc import Iterator, Sequence

from rich.console import RenderableType
from rich.text import Text

from vsync.cli.layout import counted
from vsync.cli.modelcheck import model_report
from vsync.cli.modelcheck.verify_machines import MachinesReport
from vsync.cli.modelcheck.verify_steps import StepsReport
from vsync.cli.modelcheck.verify_uses import UseReport
from vsync.cli.simulation.campaigns import Campaign
from vsync.cli.simulation.scenario import ScenarioReport
from vsync.cli.terminal import Terminal
from vsync.modelcheck.catalog.running import ModelResult

PROBLEMS_MAX = 6
"""On a screen, further problems are only counted."""


def table(
    results: Sequence[ModelResult],
    scenarios: Sequence[ScenarioReport],
    campaign: Campaign,
    situations: dict[str, int],
    machines: MachinesReport,
    steps: StepsReport,
    uses: Sequence[UseReport],
    proofs: str | None,
) -> Iterator[RenderableType]:
    """Yield the report: a line for each module, and then those of the other checks."""
    yield from model_report.of_modules(results)
    yield Text()
    yield from model_report.in_columns(
        (
            ("Scenarios", _of_scenarios(scenarios)),
            ("Hypothesis runs", _of_runs(campaign)),
            ("Hard situations", _of_situations(situations)),
            ("Trace checker", _of_checker(campaign)),
            ("TLC on traces", _of_tlc(campaign)),
            ("State machines", machines.line),
            ("TLC on fixed runs", steps.line),
            *((each.use.name, each.line) for each in uses),
            *([("Proofs", proofs)] if proofs else []),
        )
    )


def finished_parts(
    checked: int,
    selected: int,
    machines: MachinesReport,
    uses: Sequence[UseReport],
    scenarios: Sequence[ScenarioReport],
) -> Iterator[RenderableType]:
    """Yield how far a check had got when it ended early: the number of models, and a line for each finished part."""
    rows = [("Models", f"{checked} of {selected} were checked")]
    rows += [("State machines", machines.line)] if machines.results else []
    rows += [(each.use.name, each.line) for each in uses]
    rows += [("Scenarios", _of_scenarios(scenarios))] if scenarios else []
    yield from model_report.in_columns(rows)


def problems_of(problems: Sequence[str], terminal: Terminal) -> Iterator[Text]:
    """Yield the problems, as far as they fit."""
    shown = problems[:PROBLEMS_MAX] if terminal.is_screen else problems
    yield from (Text(problem, style="bold red") for problem in shown)
    if len(problems) > len(shown):
        yield Text(f"{len(problems) - len(shown)} more: vsync verify --json", style="bold red")


def not_compared(steps: StepsReport) -> Iterator[Text]:
    """Yield what TLC has not compared with the specification in the fixed runs, with a line for each reason."""
    by_reason: dict[str, list[str]] = {}
    for what, reason in steps.not_compared().items():
        by_reason.setdefault(reason, []).append(what)
    yield Text("Not compared with the specification in the fixed runs:", style="dim")
    for reason, names in by_reason.items():
        yield Text(f"  {', '.join(names)}: {reason}", style="dim")


def _of_scenarios(scenarios: Sequence[ScenarioReport]) -> str:
    failed = [each.name for each in scenarios if each.exit]
    return f"do not hold: {', '.join(failed)}" if failed else f"{len(scenarios)} hold, and match their golden traces"


def _of_runs(campaign: Campaign) -> str:
    report = campaign.report
    if report.failures:
        return f"{len(report.failures)} of {report.runs} fail"
    waiting = f", {report.blocked} waiting for a majority, as expected" if report.blocked else ""
    return f"{report.settled} of {report.runs} settle{waiting}"


def _of_situations(situations: dict[str, int]) -> str:
    reached = len([runs for runs in situations.values() if runs])
    return f"{reached} of {len(situations)} were reached; --json lists them"


def _of_checker(campaign: Campaign) -> str:
    broken = sorted({each.guarantee for run in campaign.report.failures for each in run.check_result.violations})
    tested = len([cases for cases in campaign.report.cases.values() if cases])
    return f"violated: {', '.join(broken)}" if broken else f"{tested} guarantees were exercised, and hold"


def _of_tlc(campaign: Campaign) -> str:
    if not campaign.spec:
        return "checked none of the runs"
    if campaign.disagreements:
        return f"disagrees on {len(campaign.disagreements)} of {len(campaign.spec)} runs"
    return f"agrees on {len(campaign.spec)} of the runs; their {campaign.steps} steps conform to the specification"


def conclusion(
    results: Sequence[ModelResult],
    scenarios: Sequence[ScenarioReport],
    campaign: Campaign,
    problems: Sequence[str],
    seconds: float,
    meaning: str,
    left: str,
) -> Iterator[Text]:
    """Yield the changed counts, if any; then the verdict, with its `meaning` for an edit and what is `left`."""
    runs = f"{counted(len(results), 'model')}, {len(scenarios)} scenarios and {counted(campaign.report.runs, 'run')}"
    new_counts = model_report.new_counts(results)
    if new_counts:
        yield Text(new_counts, style="yellow")
    if problems:
        verdict, style = f"NOT VERIFIED: {counted(len(problems), 'problem')}, see above", "bold red"
    elif left or new_counts:
        verdict, style = f"NO VIOLATION SO FAR: {runs}", "bold yellow"
    else:
        verdict, style = f"VERIFIED: {runs}", "bold green"
    yield Text(" ".join(filter(None, [f"{verdict} ({seconds:.0f} s).", meaning, left])), style=style)
