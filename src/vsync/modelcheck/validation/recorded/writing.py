"""Defines the interface of the writers, which translate recorded steps into TLA+, and has helpers for TLA+ values.

A writer selects the lines of a trace that its Trace module checks, and writes each line as a TLA+ record.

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
    """Raised when recorded steps cannot be checked, because they depend on steps in a node's log that is missing."""


@frozen(kw_only=True)
class Steps:
    """Recorded steps in TLA+ form, which one Trace module checks together.

    `steps` has the line number and the TLA+ record of each step. The Trace module gets one record for the whole trace,
    and `prologue` is the text of that record's other fields, such as the views.
    """

    prologue: str
    processes: int = 0
    """The number of processes or nodes that take the steps, if they are numbered from 1 and have no `names`."""
    incarnations: int = 0
    steps: Sequence[tuple[int, str]] = field(factory=list)
    lacks: tuple[str, ...] = ()
    """What the module would also check, but the trace does not record, as phrases for the report."""
    names: Mapping[str, int] = field(factory=dict)
    """The numbers that stand for sites, processes and groups."""
    initial: Collection[int] = ()
    """The numbers from `names` that the initial state needs."""
    replaced: Mapping[str, str] = field(factory=dict)
    """The definitions that are replaced for this trace, besides those that its `Writer` replaces for all."""
    process: str = ""
    """The address of the process that takes these steps, if each process is checked separately."""
    subjects: Sequence[str] = ()
    """What each step of that `process` is about, such as "message 2.1.1:3", for the report of a rejection."""
    ends: Mapping[tuple[int, int], str] = field(factory=dict)
    """For the report of a rejection, the site for which each pair of numbers stands, if there are no `names`."""
    notation: str = ""
    """A note for the report of a rejection, which explains any other numbers that differ from those in the trace."""


@frozen(kw_only=True)
class Writer:
    """Describes how to check recorded steps with one Trace module: how to translate them, and how to configure TLC.

    A long trace is replayed in pieces, and the last four attributes say how to connect those pieces.

    Attributes:
        module: The name of the Trace module, whose comments explain the replacements below.
        steps: The function that translates a trace. It returns a list if several parts are checked separately.
        replaced: The definitions of the specification that are replaced, each with its replacement.
        constants: The constants that are set to definitions.
        values: The constants that are set to plain values.
        view: The VIEW of TLC's configuration, if any.
        counter: The variable that counts the replayed steps.
        counts_per_line: How much the counter grows with each step.
        shortened: The history variables that actions only add to, each with the shorter expression that the next piece
            gets in its place.
        ended: The definition of the set of ended sites, processes and groups. The next piece can drop those that no
            later step mentions (see the module `scope`).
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
    """Returns the steps in `trace` whose actions belong to one of the TLA+ `modules`, each with its line number.

    Only lines that have the field `whose` are returned. That field is "site", "process" or "node".
    """
    return [
        (number, line)
        for number, line in enumerate(trace, start=2)
        if whose in line and str(line.get("action", "")).partition("!")[0] in modules
    ]


def site_of_line(line: Line) -> str:
    """Returns the address of the site to which `line` belongs, directly or through its process, or an empty string."""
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
    """Returns a name or a digest as a TLA+ string.

    Raises ValueError if `text` has unusual characters. Those could end the string early, and TLC would evaluate the
    rest.
    """
    if not re.fullmatch(r"[\w.:! ]*", text, re.ASCII):
        raise ValueError(text)
    return f'"{text}"'


def recipients(line: Line, names: Names) -> dict[str, str]:
    """Returns the TLA+ field `recipients`, which counts the packets that a step has sent to each other member.

    The result is empty if `line` does not record its recipients.
    """
    if "recipients" not in line:
        return {}
    sender = line.get("site") or line["process"]
    return {"recipients": by_name(Counter(q for q in line["recipients"] if q != sender), names)}


def by_name(recorded: Mapping[str, int], names: Names) -> str:
    """Returns the counts in `recorded` as a TLA+ function over the numbers of their names. Counts of 0 are left out."""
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
    """Returns the sites of the first view, or None if the trace does not record them."""
    return next((line["sites"] for line in trace if line.get("move") in ("found", "start_founder")), None)


def what_is_wrong(error: Exception) -> str:
    """Returns the end of an error message for a malformed step, whose translation into TLA+ has raised `error`."""
    what = f"it lacks {error}" if isinstance(error, KeyError) else f"a value has the wrong form ({error})"
    return f"{what}: correct it, or check without --spec"


def voters_of(view: Mapping[str, Any]) -> list[str]:
    """Returns the sites of a recorded `view` whose nodes are voters.

    If the view has no list of nodes, all sites vote.
    """
    listed = view.get("nodes")
    return [site for site in view["sites"] if not listed or int(site.partition(".")[0]) in listed["voters"]]
