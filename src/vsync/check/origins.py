"""Describes where an event comes from: the file and line of the original log, and the timestamp.

This information appears only in reports, and has no effect on the check.
"""

import re
from collections.abc import Mapping
from typing import Any, Final

TIMES: Final = ("time", "timestamp", "ts")
SHOWN_MAX: Final = 120


def counterexample_note(source: str) -> str:
    """Returns a sentence that names the model and the violated formula of a model checker's counterexample.

    `source` is the field of that name in the trace's header. The result is "" if the trace is not a counterexample.
    """
    match source.split(", ", 2):
        case ["TLC", model, "None"]:
            return f"A counterexample of the model {model}, for which TLC has named no formula, as in a deadlock."
        case ["TLC" | "Apalache", model, formula]:
            return f"A counterexample of the model {model}: it violates {formula}."
    return ""


def origin_of(fields: Mapping[str, Any]) -> str:
    """Returns the original location and the timestamp of an event, as a text for reports.

    `fields` is the JSON object of the event. The result is "" if the object has neither.
    """
    time = next((fields[key] for key in TIMES if fields.get(key) is not None), None)
    return ", ".join(str(each)[-SHOWN_MAX:] for each in (fields.get("origin"), time) if each is not None)


def located(sentence: str, origins: Mapping[int, str]) -> str:
    """Returns `sentence` with the original location added after each line number, as in "line 7 [a.log:12]".

    `origins` maps line numbers of the trace to those locations.
    """
    return re.sub(
        r"\bline (\d{1,12})\b",
        lambda found: f"{found[0]} [{origins[int(found[1])]}]" if int(found[1]) in origins else found[0],
        sentence,
    )
