"""Shows the conflicts that leave a trace undecided: the violations that missing events would explain."""

from collections.abc import Iterator

from rich.text import Text

from vsync.check.cut_logs import BEGINS_LATE, ENDS_EARLY
from vsync.check.narration import Names
from vsync.check.results import CheckResult
from vsync.check.unused import GAPS, IN_A_GAP, IN_A_MISSING_LOG, MISNAMED, MISSING_LOGS, TO_A_LIST, UNKNOWN_EVENTS

SHOWN_MAX = 2
OPTIONS_FOR_CUTS = {BEGINS_LATE: f"--allow {GAPS}", ENDS_EARLY: "--ends-early"}


def render_conflicts(result: CheckResult, names: Names, *, has_allow: bool = True) -> Iterator[Text]:
    """Yield what conflicts, and how the verdict can be decided."""
    for each in result.conflicts[:SHOWN_MAX]:
        group = f" in group {names.of(each.group)}" if each.group else ""
        sentence = names.substituted(each.sentence)
        yield Text.assemble((each.guarantee, "bold yellow"), f" is violated{group} unless {each.unless}: {sentence}.")
    if more := len(result.conflicts[SHOWN_MAX:]):
        yield Text(f"vsync check --all lists {more} more.", style="yellow")
    advice = _advice(result.conflicts[0].unless)
    if "--allow" in advice and not has_allow:
        advice += " Only `vsync check` and `vsync explain` take --allow."
    yield Text(advice, style="dim")


def _advice(unless: str) -> str:
    """Return how to decide a conflict that is legal if `unless` is true."""
    if unless == MISNAMED:
        return f"Rename such events. If they are of other kinds, say so with --allow {UNKNOWN_EVENTS}."
    if unless in (IN_A_GAP, IN_A_MISSING_LOG):
        cause = GAPS if unless == IN_A_GAP else MISSING_LOGS
        return f"If your guarantee needs none of the missing events, --allow {cause} makes this a violation."
    if unless == TO_A_LIST:
        return 'Add the log of the sender, or name the "group" in the events of each multicast to a group.'
    options = [option for words, option in OPTIONS_FOR_CUTS.items() if words in unless]
    if options:
        return f"If the logs are whole, --complete makes this a violation. If they are cut, pass {' '.join(options)}."
    return "Add what the logs lack, such as a crash. If they lack nothing, say so with --complete."
