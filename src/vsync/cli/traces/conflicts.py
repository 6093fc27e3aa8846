"""Shows the conflicts that leave a trace undecided (`vsync.check.survivors`)."""

from collections.abc import Iterator

from rich.text import Text

from vsync.check.results import CheckResult
from vsync.check.unused import MISNAMED, UNKNOWN_EVENTS

SHOWN_MAX = 2


def render_conflicts(result: CheckResult) -> Iterator[Text]:
    """Yield what conflicts, and how the verdict can be decided."""
    for each in result.conflicts[:SHOWN_MAX]:
        group = f" in group {each.group}" if each.group else ""
        yield Text.assemble(
            (each.guarantee, "bold yellow"), f" is violated{group} unless {each.unless}: {each.sentence}."
        )
    if more := len(result.conflicts[SHOWN_MAX:]):
        yield Text(f"vsync check --all lists {more} more.", style="yellow")
    advice = "Add what the logs lack, such as a crash. If they lack nothing, say so with --complete."
    if result.conflicts[0].unless == MISNAMED:
        advice = f"Rename such events. If they are of other kinds, say so with --allow {UNKNOWN_EVENTS}."
    yield Text(advice, style="dim")
