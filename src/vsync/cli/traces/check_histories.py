"""`vsync check --model`: checks client histories for linearizability, in our format or in Jepsen's.

JSON: `files`, a list of objects with `file`, `verdict`, `reason`, and `operations`, which contradict each other.
"""

import argparse
from collections.abc import Sequence
from pathlib import Path

import attrs
import msgspec
from rich.text import Text

from vsync.cli.outcome import STYLES, Exit, Outcome
from vsync.cli.terminal import Terminal
from vsync.errors import InputError
from vsync.testing.histories import History, Model, Verdict, check_linearizable
from vsync.testing.histories.history import FORMAT
from vsync.testing.histories.jepsen import read_jepsen
from vsync.testing.histories.linearizability import NAME
from vsync.testing.histories.models import MODELS
from vsync.traces.decoding import unreadable
from vsync.traces.files import opened

EXITS = {"holds": Exit.HOLDS, "violated": Exit.VIOLATED, "undecided": Exit.NOT_CHECKED}
SNIFFED_BYTES = 200


def check_histories(files: Sequence[tuple[str, Path]], arguments: argparse.Namespace, terminal: Terminal) -> Outcome:
    """Check each file as a history of its own."""
    model, exits, entries = _model(arguments.model, arguments.initial), [], []
    for name, path in files:
        try:
            verdict = _check(path, model, arguments)
        except InputError as error:
            verdict = _undecided(str(error).removeprefix(f"{path}: ").replace(str(path), name))
        except unreadable() as error:
            verdict = _undecided(f"cannot read the history: {error}")
        exits.append(code := EXITS[verdict.status])
        operations = [f"entry {each.invoked}: {each}" for each in verdict.operations]
        headline = Text(f"{name}: {attrs.evolve(verdict, operations=())}", style=STYLES[code])
        terminal.show(headline, *(Text(f"  {each}") for each in operations))
        entries.append({"file": name, "verdict": code.verdict, "reason": verdict.reason, "operations": operations})
    return Outcome(exit=Exit.worst(exits), fields={"files": entries})


def _model(name: str, initial: str | None) -> Model:
    if name not in MODELS:
        raise InputError(f"unknown model {name}: choose from {', '.join(MODELS)}")
    try:
        return MODELS[name] if initial is None else Model(msgspec.json.decode(initial), MODELS[name].step)
    except msgspec.DecodeError:
        raise InputError(f"--initial {initial} is not JSON: put text in double quotes") from None


def _check(path: Path, model: Model, arguments: argparse.Namespace) -> Verdict:
    with opened(path) as file:
        is_ours = f'"{FORMAT}"'.encode() in file.read(SNIFFED_BYTES)
    history = History.load(path) if is_ours else read_jepsen(path)
    if not any(each.outcome == "ok" for each in history):
        return _undecided("the history has no operation that succeeded")
    try:
        verdict = check_linearizable(history, model, **({"budget": arguments.budget} if arguments.budget else {}))
    except (ValueError, TypeError, LookupError) as error:
        return _undecided(f"the history does not fit the model: {error}")
    if verdict and isinstance(history, History) and history.cut_lines and "cut-off" not in (arguments.allow or ()):
        return _undecided(f"line {history.cut_lines[0]} is cut off (--allow cut-off accepts that)")
    return verdict


def _undecided(reason: str) -> Verdict:
    return Verdict(property=NAME, status="undecided", reason=reason)
