"""Explains a step that a user's trace module rejects, or why a run has no verdict::

    According to the trace, r2 takes the step RMRcvCommitMsg.
    This is false in TwoPhase!RMRcvCommitMsg (TwoPhase.tla, line 41):
        [type |-> "Commit"] \\in msgs
      msgs is {[type |-> "Prepared", rm |-> "r1"]}, since line 2

The evaluator finds the condition. This module adds what the line and the trace module say, and the remedies.
"""

import difflib
import json
import re
from collections.abc import Iterable, Iterator
from typing import Any, Final

from vsync.modelcheck.evaluator.messages import BRANCHES_MAX, STATES_MAX, Stop, TooSlow
from vsync.modelcheck.evaluator.wording import SHOWN_MAX, cut
from vsync.modelcheck.tla.values import STRING, read_value
from vsync.modelcheck.validation.own.steps import Line
from vsync.modelcheck.validation.own.trace_module import TraceModule

NOT_REPEATED: Final = (
    "TLC accepts the steps in one attempt, and rejects them in another. That happens if a CHOOSE has several "
    "candidates, or with RandomElement: use \\E in its place."
)
_TOO_MANY_STATES: Final = (
    f"the log leaves too many choices: the specification can be in more than {STATES_MAX:,} states before this line. "
    "Record more arguments, variables or steps, or let Unrecorded(e) allow only what the line e needs."
)
_TOO_MANY_BRANCHES: Final = (
    f"the log leaves too many choices: TLC finds more than {BRANCHES_MAX:,} ways to take a step at this line. It takes "
    r"each witness of \E and each true side of \/ for another way, also in a guard, and under \A they multiply. "
    "Write such a guard as (...) = TRUE. If the ways lead to different states, record more arguments."
)
_ACTION_FIELD: Final = re.compile(r"\.action\b")


def rejection(module: TraceModule, line: Line, stop: Stop) -> Iterator[str]:
    """Yields the report of a rejected step, without its headline."""
    who = "the step is" if line.get("process") is None else f"{line['process']} takes the step"
    arguments = ", ".join(f"{name}: {_json(value)}" for name, value in (line.get("arguments") or {}).items())
    yield f"According to the trace, {who} {line['action']}{f' ({cut(arguments)})' if arguments else ''}."
    unknown = "" if stop.passes_step else _unknown_action(module, line)
    if unknown:
        yield unknown
    yield from (each for each in stop.details if not (unknown and "could not find" in each))


def problem(module: TraceModule, line: Line, stop: Stop) -> str:
    """Returns the error message for a run whose check had to stop without a verdict.

    `line` is the step at which the check stopped, and `stop` gives the reason.
    """
    match stop.kind:
        case "start":
            return f"{module.init} allows no initial state: correct it, or the constants."
        case "crowded":
            return _TOO_MANY_STATES
        case "branching":
            return _TOO_MANY_BRANCHES
        case "uncompared":
            return _uncompared(module, line, stop.details)
        case "incomparable":
            return _incomparable(line, stop.details[0])
        case "outside" | "unknown":
            return _unconfirmed(module, line, stop)
    cannot, reason = f"TLC cannot evaluate the step {line['action']}", stop.details[0]
    if unknown := _unknown_action(module, line):
        return f"{cannot}. {unknown}" if "CASE" in reason else f"{cannot}: {reason}. {unknown}"
    return f"{cannot}: {reason}."


def no_steps(module: TraceModule) -> str:
    """Returns the error for a run without steps."""
    return f'there are no steps for {module.name}: a step is a line with the key "action".'


def no_start(module: TraceModule, reason: str) -> str:
    """Returns the error message for when TLC cannot load the trace module or compute its initial states.

    `reason` is TLC's own message. The usual cause is a mistake in the constants.
    """
    if unknown := re.search(r"substitutes constant \w+ with non-constant (\w+)", reason):
        return (
            f"TLC cannot compute {unknown[1]}, which the configuration of {module.name} needs: check that it uses no "
            'variable, and that the "constants" of the header have each field that it reads from Given.'
        )
    return f"TLC cannot begin with the constants and the configuration of {module.name}: {reason}."


def too_slow(error: TooSlow) -> str:
    """Returns the error message for a step whose evaluation has taken too long, with advice."""
    return f"{error}: record more arguments, or let Step and NEXT choose from smaller sets."


def _unconfirmed(module: TraceModule, line: Line, stop: Stop) -> str:
    """Returns the error message for a step that the trace module allows, but that is not confirmed by `Next`.

    Either the specification's next-state relation forbids the step, or that relation is missing or cannot be evaluated.
    """
    step = f"the step {line['action']}" + " or an unrecorded one before it" * ("Unrecorded" in module.definitions)
    add = f"add the line `NEXT Name` to {module.name}.cfg"
    turn_off = "To check only Step, name a definition that is TRUE."
    if stop.kind == "outside":
        changes = "".join(f"\n{each}" for each in stop.details)
        return (
            f"{module.name} allows {step}, but Next does not. If Next is the relation that the program must follow, "
            f"add the line `NEXT Next` to {module.name}.cfg, and this is a violation. Otherwise name the right one "
            f"there. {turn_off}{changes}"
        )
    if not stop.details:
        return f"there is no Next to check {step} against: {add}, with the name of the next-state relation. {turn_off}"
    cannot = f"TLC cannot evaluate {module.relation or 'Next'} for {step}: {stop.details[0]}"
    remedy = "Name a relation that it can evaluate" + ("" if module.relation else f": {add}")
    return f"{cannot}. {remedy}. {turn_off}"


def _incomparable(line: Line, reason: str) -> str:
    return (
        f"TLC cannot compare the variables of the step {line['action']} with After: {reason}. An array is a sequence, "
        'and a set is written as {"#set": [...]}. The keys of an object are strings, and a function with other keys is '
        'written as {"#map": [[1, ...], ...]}.'
    )


def _uncompared(module: TraceModule, line: Line, fields: Iterable[str]) -> str:
    """Returns the error message for a step that records a variable which the trace module would not compare.

    `fields` are the variables that are compared, namely the fields of the trace module's `After(e)`.
    """
    name = next(name for name in line["variables"] if name not in fields)
    problem = f"the step {line['action']} records the variable {_json(name)}, which nothing would compare"
    if "After" not in module.definitions:
        return f"{problem}: define After(e) in {module.name}, as a record with that field, or leave the variable out."
    near = "".join(f" Did you mean {_json(each)}?" for each in difflib.get_close_matches(name, list(fields), n=1))
    return f"{problem}: add that field to After(e) in {module.name}, or leave the variable out.{near}"


def _unknown_action(module: TraceModule, line: Line) -> str:
    """Returns a hint if the name of the action in `line` occurs nowhere in the trace module, as after a typing error.

    The result is empty if the name occurs, or if the modules do not select actions by strings.
    """
    action = str(line["action"])
    texts = (each.plain for each in module.modules.values() if _ACTION_FIELD.search(each.plain))
    strings = dict.fromkeys(read_value(string) for text in texts for string in re.findall(STRING, text))
    if action in strings or not strings:
        return ""
    nearest = difflib.get_close_matches(action, strings, n=SHOWN_MAX, cutoff=0)
    return (
        f"{module.name} does not mention {_json(action)}: add a case for it to Step, or correct the name. "
        f"Its nearest strings are {', '.join(map(_json, nearest))}."
    )


def _json(value: Any) -> str:
    return json.dumps(value, ensure_ascii=False)
