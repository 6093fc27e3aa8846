"""Where an event comes from: the file and line of the original log, and its timestamp. Checking ignores these."""

import re
from collections.abc import Mapping
from typing import Any, Final

TIMES: Final = ("time", "timestamp", "ts")
SHOWN_MAX: Final = 120


def counterexample_note(source: str) -> str:
    """Returns which formula a counterexample violates, given the `source` in its header; "" for any other trace."""
    match source.split(", ", 2):
        case ["TLC", model, "None"]:
            return f"A counterexample of the model {model}, for which TLC has named no formula, as in a deadlock."
        case ["TLC" | "Apalache", model, formula]:
            return f"A counterexample of the model {model}: it violates {formula}."
    return ""


def origin_of(fields: Mapping[str, Any]) -> str:
    """Returns the origin and the time of a line of a trace, as far as it has them."""
    time = next((fields[key] for key in TIMES if fields.get(key) is not None), None)
    return ", ".join(str(each)[-SHOWN_MAX:] for each in (fields.get("origin"), time) if each is not None)


def located(sentence: str, origins: Mapping[int, str]) -> str:
    """Returns the sentence with the origin added after each line number that it names."""
    return re.sub(
        r"\bline (\d{1,12})\b",
        lambda found: f"{found[0]} [{origins[int(found[1])]}]" if int(found[1]) in origins else found[0],
        sentence,
    )
