"""Writes the two modules and the configuration with which one run of TLC replays some pieces of traces.

`RecordedTraces` has the recorded steps. `Replay` extends the Trace module, and connects the pieces of a long trace. It
prints all variables of each state in which a piece ends, and starts the next piece in those states. So all values come
from TLC, and a new variable of a Trace module is carried along without a change here.

Spec: RecordedTraces.
"""

from __future__ import annotations

import json
import re
from array import array
from collections import Counter
from collections.abc import Sequence
from functools import cached_property
from pathlib import Path
from typing import Final

from attrs import frozen

from vsync.files.locate import module_folders, spec_file
from vsync.modelcheck.tla.tla_source import modules_used
from vsync.modelcheck.tla.values import STRING, on_one_line, read_value
from vsync.modelcheck.validation.by_value import OPERATORS, with_arguments_bound
from vsync.modelcheck.validation.pruning import pruned
from vsync.modelcheck.validation.recorded.numbering import PER_SITE, Kind, of_kind
from vsync.modelcheck.validation.recorded.writing import Steps, Writer, counts, record
from vsync.modelcheck.validation.scope import Lifetimes, Scope

ROOT: Final = "Replay"
_STATE: Final = re.compile(r'<<\s*"state",(.*)>>\s*', re.DOTALL)
_ENDED: Final = re.compile(r'<<\s*"ended",(.*)>>\s*', re.DOTALL)
_BRACKETS: Final = re.compile(r"(<<|>>|[][{}()])")
_NEEDLESS_SPACES: Final = re.compile(r"(?<=[,<>\[{]) +| +(?=[]>}|])")
_REFERENCE: Final = re.compile(r"#(\d+)#")
_STRING: Final = re.compile(STRING)
_STRING_NUMBER: Final = re.compile(r"\$(\d+)\$")


class Recorded:
    """The steps of a trace that one Trace module checks together, and the outcome of that check.

    After the check, `rejected` is None, or has the number of the rejected line and the reason.
    """

    def __init__(self, writer: Writer, steps: Steps) -> None:
        self.writer = writer
        self.module = writer.module
        self.steps = steps
        self.replaced = {**writer.replaced, **steps.replaced}
        self.lines = array("L", (number for number, _ in steps.steps))
        self.sizes = array("L", (len(text) for _, text in steps.steps))
        self.rejected: tuple[int, str] | None = None
        self.rejected_piece: Piece | None = None  # the piece with the rejected line
        self.rejected_step = 0  # the index of the rejected step
        self.warnings: set[str] = set()  # from all runs of TLC that have checked these steps

    @cached_property
    def lifetimes(self) -> Lifetimes | None:
        """The first and last step that mention each site, process and group.

        None if the Trace module cannot drop ended names between two pieces.
        """
        return Lifetimes(self.steps) if self.writer.ended else None

    @property
    def text(self) -> str:
        """All the steps, as one TLA+ record."""
        return Piece(recorded=self, start=0, end=len(self.lines)).text


@frozen(kw_only=True)
class Piece:
    """A slice of recorded steps that is small enough for one run of TLC.

    Attributes:
        recorded: All the steps, of which this is a slice.
        start: The index of the first step.
        end: The index after the last step.
        states: The states in which the previous piece has ended, each as a TLA+ record of all variables. There are
            several if the trace leaves a choice, and none for the first piece.
        scope: The sites, processes and groups that TLC's constants have for this piece. None means all in the trace.
    """

    recorded: Recorded
    start: int
    end: int
    states: tuple[str, ...] = ()
    scope: Scope | None = None

    @property
    def is_last(self) -> bool:
        """Whether this piece reaches the end of the recorded steps."""
        return self.end == len(self.recorded.lines)

    @property
    def text(self) -> str:
        """The piece as a TLA+ record."""
        steps = self.recorded.steps
        lines = ",\n     ".join(text for _, text in steps.steps[self.start : self.end])
        return f"[{steps.prologue}, lines |->\n   <<{lines}>>]"


def write_modules(
    pieces: Sequence[Piece], folder: Path, *, telling: bool, by_value: bool = True, prune: bool = False
) -> tuple[Path, Path]:
    """Writes the TLA+ files with which TLC replays `pieces` into `folder`.

    `pieces` is either one piece of a long trace, or several whole traces. Returns the paths of the root module and of
    its configuration.

    With `telling`, TLC prints each accepted step, so that a rejected step can be located. `by_value` rewrites some
    operators for speed. Turn it off to measure coverage, which needs each expression at its original position. With
    `prune`, TLC gets only the definitions that the steps can use.
    """
    assert len(pieces) == 1 or all(piece.is_last and not piece.start for piece in pieces), "constants must not change"
    part = pieces[0].recorded
    assert all(piece.recorded.replaced == part.replaced for piece in pieces), "a run has one configuration"
    writer = part.writer
    modules = tuple(modules_used(spec_file(f"{writer.module}.tla"), module_folders()).values())
    if prune:
        used = [_configuration(part, telling), "TraceInit", writer.ended, *writer.shortened.values()]
        modules = pruned(modules, " ".join(used))
    for module in modules:
        if by_value and module.path.stem in OPERATORS:
            (folder / module.path.name).write_text(with_arguments_bound(module), encoding="utf-8")
        elif prune:
            (folder / module.path.name).write_text(module.text, encoding="utf-8")
    root, configuration = folder / f"{ROOT}.tla", folder / f"{ROOT}.cfg"
    (folder / "RecordedTraces.tla").write_text(_recorded_traces(pieces), encoding="utf-8")
    root.write_text(_replay(pieces[0]), encoding="utf-8")
    configuration.write_text(_configuration(part, telling), encoding="utf-8")
    return root, configuration


def states_in(printed: Sequence[str]) -> tuple[str, ...]:
    """Returns the states in which the replay of a piece has ended, from the values that TLC has printed."""
    return tuple(on_one_line(found[1]) for found in map(_STATE.fullmatch, printed) if found)


def unended_in(printed: Sequence[str], scope: Scope) -> Scope:
    """Returns the sites, processes and groups in `scope` that may still be alive at the end of a piece.

    For each final state, TLC has printed the names that have ended. A name is dropped only if it has ended in all those
    states.
    """
    return scope - scope.intersection(*(read_value(found[1]) for found in map(_ENDED.fullmatch, printed) if found))


def _replay(piece: Piece) -> str:
    """Returns the text of the root module, which starts `piece` in the right states and prints its final states."""
    writer = piece.recorded.writer
    # That includes `trace`, although it is 1: a module may have no other variable, and a record needs a field.
    carried = [name for name in _variables(writer.module) if name != writer.counter]
    definitions, start, report = "", "TraceInit", "TRUE"
    if piece.start:
        definitions, states = with_shared_values(f"<<{', '.join(piece.states)}>>", "C")
        definitions += f"CarriedStates == {states}\n"
        values = "".join(f"\n        /\\ {name} = carried.{name}" for name in carried)
        each = "\\E which \\in DOMAIN CarriedStates : \\E carried \\in {CarriedStates[which]} :"
        start = f"{writer.counter} = 0 /\\ {each}{values}"
    if not piece.is_last:
        state = record({name: writer.shortened.get(name, name) for name in carried})
        end = (piece.end - piece.start) * writer.counts_per_line
        report = f'{writer.counter} = {end} => PrintT(<<"state", {state}>>)'
        if writer.ended:
            report += f' /\\ PrintT(<<"ended", {writer.ended}>>)'
    return (
        f"---- MODULE {ROOT} ----\nEXTENDS {writer.module}, Integers\n{definitions}"
        f"ReplayInit == {start}\nReplayReport == trace = 1 => ({report})\n====\n"
    )


def _variables(module: str) -> list[str]:
    """The variables of a module, including those of the modules that it extends."""
    modules = modules_used(spec_file(f"{module}.tla"), module_folders())
    extended = [module]
    for name in extended:
        extended += [other for other in modules[name].extends if other in modules and other not in extended]
    return [variable for name in extended for variable in modules[name].variables]


def _recorded_traces(pieces: Sequence[Piece]) -> str:
    """The text of the module RecordedTraces."""
    batch = [piece.recorded.steps for piece in pieces]
    names = {number for steps in batch for number in steps.names.values()}
    scope = names if pieces[0].scope is None else pieces[0].scope
    numbered = range(1, max(steps.processes for steps in batch) + 1)
    processes = _set(of_kind(names | scope, Kind.PROCESS))
    definitions, traces = with_shared_values("<<" + ",\n  ".join(piece.text for piece in pieces) + ">>", "R")
    return (
        "---- MODULE RecordedTraces ----\nEXTENDS Integers, Sequences, TLC\n"
        'FirstInFirstOut == "fifo"\n'
        f"BeforeSites == {Kind.SITE.value}\nBeforeGroups == {Kind.GROUP.value}\n"
        f"RecordedProcesses == {_set(numbered or of_kind(scope, Kind.SITE))}\n"
        f"RecordedLocals == {_set(of_kind(scope, Kind.PROCESS))}\n"
        f"RecordedGroups == {counts(of_kind(scope, Kind.GROUP))}\n"
        f"IncarnationsRecorded == {max(steps.incarnations for steps in batch)}\n"
        f"SiteOfRecorded == [p \\in {processes} |-> BeforeSites + (p \\div {PER_SITE})]\n"
        f"Lengths == <<{', '.join(str(piece.end - piece.start) for piece in pieces)}>>\n"
        f"{definitions}Traces ==\n  {traces}\n====\n"
    )


def _set(numbers: Sequence[int]) -> str:
    """Returns ascending `numbers` as a TLA+ set.

    Consecutive numbers are written as an interval, because TLC is faster with functions over an interval.
    """
    if numbers and numbers[-1] - numbers[0] + 1 == len(numbers):
        return f"{numbers[0]}..{numbers[-1]}"
    return f"{{{','.join(map(str, numbers))}}}"


def with_shared_values(text: str, prefix: str) -> tuple[str, str]:
    """Shortens the TLA+ value `text`, by defining a name for each set, tuple or record that occurs more than once.

    Returns the definitions, whose names begin with `prefix`, and the shortened value.

    TLC's parser needs some 300 bytes of memory for each character, and each step repeats most of the step before.
    """
    numbers: dict[str, int] = {}  # a number for each distinct text, in which inner values are numbers too
    strings: dict[str, int] = {}  # these may have brackets and spaces, so numbers stand for them until the end
    text = _STRING.sub(lambda found: f"${strings.setdefault(found[0], len(strings))}$", text)
    unfinished = [""]
    # Before it parses a line, TLC searches it for PlusCal, and splits the rest of the line again at each space.
    text = _NEEDLESS_SPACES.sub("", text).replace("@@", "\n @@").replace("],", "],\n ")
    for token in _BRACKETS.split(text):
        if token in ("<<", "[", "{", "("):
            unfinished.append(token)
        elif token in (">>", "]", "}", ")"):
            number = numbers.setdefault(unfinished.pop() + token, len(numbers))
            unfinished[-1] += f"#{number}#"
        else:
            unfinished[-1] += token
    uses = Counter(_REFERENCE.findall(" ".join(numbers)))
    definitions: list[str] = []
    written: list[str] = []
    for value, number in numbers.items():
        written.append(_REFERENCE.sub(lambda inner: written[int(inner[1])], value))
        if uses[str(number)] > 1:
            name = f"{prefix}_{len(definitions)}"
            definitions.append(f"{name} == {written[number]}\n")
            written[number] = name
    texts = list(strings)

    def with_strings(value: str) -> str:
        return _STRING_NUMBER.sub(lambda found: texts[int(found[1])], value)

    return with_strings("".join(definitions)), with_strings(written[-1])


def _configuration(part: Recorded, telling: bool) -> str:
    writer = part.writer
    assigned = {**writer.constants, **part.replaced}
    replaced = "".join(f"    {name} <- {by}\n" for name, by in assigned.items())
    values = "".join(f"    {name} = {json.dumps(value)}\n" for name, value in writer.values.items())
    view = f"VIEW {writer.view}\n" if writer.view else ""
    return (
        f"CONSTANTS\n{replaced}{values}    Telling = {'TRUE' if telling else 'FALSE'}\n"
        f"INIT ReplayInit\nNEXT TraceNext\nINVARIANT ReplayReport\n{view}"
    )
