"""Explains the errors of TLC whose own text names no remedy.

The commonest is a variable without a value, in a new action.
"""

import re


def limit_of_tlc(error: str) -> str:
    """Explains an error message that may be due to a limitation of TLC, and not to a wrong formula.

    Returns the likely cause and a workaround, or an empty string if `error` matches no known limitation.
    """
    if "StackOverflowError" in error:
        return (
            "Java's stack has overflowed. The likely causes are a recursion without an end, and a \\A over thousands "
            "of elements in an action. Write such a condition as `(\\A ...) = TRUE`."
        )
    unchanged = r"identifier\s+(\w+) undefined in an UNCHANGED expression at\s+line (\d+), .*? of module (\w+)"
    if found := re.search(unchanged, error):
        return (
            f"UNCHANGED is applied to {found[1]} ({found[3]}.tla, line {found[2]}), which is not a variable. If an "
            "instance replaces a variable by it, TLC accepts that only at the end of an action. Move UNCHANGED of "
            "that variable into a conjunct of its own, and put it last."
        )
    return ""


def unassigned_variable(errors: str, last_state: str) -> str | None:
    """Explains an error of TLC that is caused by a variable without a value.

    Returns a message that names the variable, its location and the remedy. Returns None if the error has another cause.

    `errors` has TLC's error messages. `last_state` is the last state that TLC printed, with the line that names its
    action.
    """
    if "Successor state is not completely specified" in errors and (names := _without_value(last_state)):
        action = re.search(r"<(\w+)\S* line (\d+),.* of module (\w+)>", last_state)
        where = f"the action {action[1]} (line {action[2]} of module {action[3]})" if action else "an action"
        kept = names[0] if len(names) == 1 else f"<<{', '.join(names)}>>"
        return f"{where} does not assign {', '.join(names)}. Add {names[0]}' = ..., or UNCHANGED {kept}."
    if "initial state" in errors and "not a legal state" in errors and (names := _without_value(errors)):
        return f"the initial predicate does not assign {', '.join(names)}. Add {names[0]} = ... to it."
    undefined = r"the identifier (\w+) is either undefined or not an operator\.\s+line (\d+), col (\d+) .* module (\w+)"
    if used := re.search(undefined, errors):
        return (
            f"{used[1]} is read before it is assigned, in line {used[2]}, column {used[3]} of module {used[4]}. TLC "
            "evaluates conjuncts in order, so assign it in an earlier one, or list it there under UNCHANGED."
        )
    return None


def _without_value(state: str) -> list[str]:
    return re.findall(r"^(?:/\\ )?(\w+) = null$", state, re.MULTILINE)
