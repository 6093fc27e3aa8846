"""Writes values of traces as TLA+ text; defines the interface of the writers of recorded steps.

A writer selects the lines of a trace that its Trace module checks, and writes each as a TLA+ record.

Spec: RecordedTraces.
"""

from __future__ import annotations

import re
from collections import Counter
from collections.abc import Callable, Collection, Iterable, Mapping, Sequence
from typing import Any, Final

from attrs import field, frozen

from vsync.errors import InputError
from vsync.modelcheck.validation.recorded.numbering import Names

Line = Mapping[str, Any]

#: The constants of specifications that use channels.
CHANNELS: Final = {"Process": "RecordedProcesses", "Founders": "NoFounders", "Guarantee": "FirstInFirstOut"}


class MissingLog(InputError):
    """The steps cannot be checked, because they depend on those in a log that is not there."""


@frozen(kw_only=True)
class Steps:
    """The steps as TLA+ text, each with its line, and the fields that precede them in the trace record."""

    prologue: str
    processes: int = 0
    """How many there are, if they are numbered from 1 and have no `names`."""
    incarnations: int = 0
    steps: Sequence[tuple[int, str]] = field(factory=list)
    lacks: tuple[str, ...] = ()
    """What the module would also check, but the trace does not record, as phrases for the report."""
    names: Mapping[str, int] = field(factory=dict)
    """The numbers that stand for sites, processes and groups."""
    initial: Collection[int] = ()
    """Those of them that the initial state needs."""
    replaced: Mapping[str, str] = field(factory=dict)
    """The definitions that are replaced for this trace, besides those that its `Writer` replaces for all."""
    process: str = ""
    """Whose steps they are, if each process is checked by itself."""
    subjects: Sequence[str] = ()
    """In that case, what each step is about, such as "message 2.1.1:3". Only the report of a rejection uses them."""
    ends: Mapping[tuple[int, int], str] = field(factory=dict)
    """For that report, the sites for which pairs of numbers stand, if the module has no `names`."""
    notation: str = ""
    """And a sentence on the other numbers that differ from those of the trace."""


@frozen(kw_only=True)
class Writer:
    """All that is needed to check recorded steps with one Trace module.

    ``steps`` returns the steps of a trace, or of each part that is checked separately. The other fields go into TLC's
    configuration: ``constants`` are replaced by definitions, and ``values`` are constants with plain values.
    ``replaced`` maps definitions of the specification to their replacements, and ``view`` names the TLC view, if any.
    The Trace module explains them.

    The variable ``counter`` grows by ``counts_per_line`` with each line that is checked. ``shortened`` has the
    histories that the actions only add to, each with the expression that the next piece of a trace gets in its place.
    ``ended`` is the set of the names that the next piece can do without, if it does not mention them (`scope`).
    """

    module: str
    steps: Callable[[Sequence[Line]], Steps | list[Steps]]
    replaced: Mapping[str, str] = field(factory=dict)
    constants: Mapping[str, str] = field(factory=lambda: dict(CHANNELS))
    values: Mapping[str, int | str] = field(factory=dict)
    view: str = ""
    counter: str = "line"
    counts_per_line: int = 1
    shortened: Mapping[str, str] = field(factory=dict)
    ended: str = ""


def actions(trace: Sequence[Line], modules: tuple[str, ...], whose: str) -> list[tuple[int, Line]]:
    """The protocol events of these modules at a ``site`` or ``process``, each with its line number."""
    return [
        (number, line)
        for number, line in enumerate(trace, start=2)
        if whose in line and str(line.get("action", "")).partition("!")[0] in modules
    ]


def site_of_line(line: Line) -> str:
    """The site that a line names, or that of its process; empty if it names neither."""
    return ".".join(str(line.get("site") or line.get("process") or "").split(".")[:2])


# -- Values ----------------------------------------------------------------------------------------


def message(identifier: str, names: Names) -> str:
    sender, _, number = identifier.rpartition(":")
    return f"<<{names(sender)}, {int(number)}>>"


def messages(identifiers: Iterable[str], names: Names) -> str:
    return set_of(message(identifier, names) for identifier in identifiers)


def set_of(texts: Iterable[str]) -> str:
    return f"{{{', '.join(texts)}}}"


def word(text: str) -> str:
    if not text.isidentifier():
        raise ValueError(text)
    return text


def quoted(text: str) -> str:
    """A name or a digest as a string. Other characters could end the string, and TLC would evaluate the rest."""
    if not re.fullmatch(r"[\w.:! ]*", text, re.ASCII):
        raise ValueError(text)
    return f'"{text}"'


def recipients(line: Line, names: Names) -> dict[str, str]:
    """The field that says how many packets a step has sent to each other member, if that is recorded."""
    if "recipients" not in line:
        return {}
    sender = line.get("site") or line["process"]
    return {"recipients": by_name(Counter(q for q in line["recipients"] if q != sender), names)}


def by_name(recorded: Mapping[str, int], names: Names) -> str:
    """Counts by name as a function, without those that are 0."""
    return function_of({names(q): int(count) for q, count in recorded.items() if int(count)})


def function_of(pairs: Mapping[Any, Any]) -> str:
    return f"({' @@ '.join(f'{key} :> {value}' for key, value in pairs.items())})" if pairs else "<<>>"


def marks(marks: Iterable[Sequence[Any]], names: Names) -> str:
    return f"{{{', '.join(f'<<{names(q)}, {int(k)}>>' for q, k in marks)}}}"


def counts(time: Iterable[int]) -> str:
    return f"<<{', '.join(str(int(count)) for count in time)}>>"


def truth(value: bool) -> str:
    if not isinstance(value, bool):
        raise ValueError(value)
    return "TRUE" if value else "FALSE"


def record(fields: Mapping[str, Any]) -> str:
    return f"[{', '.join(f'{name} |-> {value}' for name, value in fields.items())}]"


def variable(number: int, variables: Any, name: str) -> Any:
    if not isinstance(variables, Mapping) or not isinstance(variables.get(name), Mapping):
        raise InputError(f"line {number} lacks the variable {name}: its variables are {variables!r}")
    return variables[name]


def initial_sites(trace: Sequence[Line]) -> list[str] | None:
    """The sites of the first view, whether they start together or one by one; None if the trace does not say."""
    return next((line["sites"] for line in trace if line.get("move") in ("found", "start_founder")), None)


def what_is_wrong(error: Exception) -> str:
    """Returns what is wrong with a step whose conversion raised this error, and what to do."""
    what = f"it lacks {error}" if isinstance(error, KeyError) else f"a value has the wrong form ({error})"
    return f"{what}: correct it, or check without --spec"


def voters_of(view: Mapping[str, Any]) -> list[str]:
    """The sites of a recorded view that vote."""
    listed = view.get("nodes")
    return [site for site in view["sites"] if not listed or int(site.partition(".")[0]) in listed["voters"]]
