"""The report of a failing run: what is wrong, the last steps, and a program that repeats the run."""

from __future__ import annotations

import ast
import builtins
import io
import sys
import textwrap
import tokenize
import traceback
from collections.abc import Iterator, Sequence
from pathlib import Path
from typing import Final

from vsync.actions import SENDING
from vsync.modelcheck.validation.methods import methods_of
from vsync_dev.machines.broken import Broken
from vsync_dev.machines.step_rules import WrongStep

WIDTH: Final = 120
FACTS_SHOWN: Final = 6
FRAMES_SHOWN: Final = 3
BYTES_IN_A_LITERAL: Final = 24


def first_sentence(error: Exception) -> str:
    """The rule that a run has broken; or the exception, and the function that has raised it."""
    if isinstance(error, Broken):
        return str(error)
    frame, _ = [*traceback.walk_tb(error.__traceback__)][-1]
    return f"{frame.f_code.co_qualname} raises {type(error).__name__}: {error!s:.300}".removesuffix(": ")


def report(error: Exception, steps: Sequence[str], program: str) -> str:
    """The text for an error that has ended a run after these steps."""
    lines = textwrap.wrap(first_sentence(error), WIDTH, subsequent_indent="  ")
    lines += _details(error)
    if steps:
        lines.append("The last steps:")
        lines += [f"  {step}" if len(step) < WIDTH - 2 else f"  {step[: WIDTH - 5]}..." for step in steps]
    if program:
        lines += ["To repeat the run, paste this into a test:", "", program]
    return "\n".join(lines)


def _details(error: Exception) -> Iterator[str]:
    """The Python method where it is known, and the fields that differ."""
    if not isinstance(error, Broken):
        for frame in traceback.extract_tb(error.__traceback__)[-FRAMES_SHOWN:]:
            yield f"Python: {'/'.join(Path(frame.filename).parts[-2:])}:{frame.lineno}: {frame.line}"
        return
    if isinstance(error, WrongStep):
        # An action is registered under its whole module: SiteViewsAgreement!Propose is SiteViews!Propose.
        whole = max((module for module in SENDING if error.source.startswith(module)), key=len, default="")
        methods = methods_of(error.source) or methods_of(f"{whole}!{error.source.partition('!')[2]}")
        yield from (f"Python: {method}" for method in methods)
    yield from (f"  {fact}" for fact in error.facts[:FACTS_SHOWN])
    if len(error.facts) > FACTS_SHOWN:
        yield f"  and {len(error.facts) - FACTS_SHOWN} more"


def program_in(error: Exception, machine: type) -> str:
    """The program that Hypothesis has added to an error, with its imports; nothing if it has added none."""
    notes = "\n".join(getattr(error, "__notes__", ()))
    start, last = notes.find(f"state = {machine.__name__}()"), "state.teardown()"
    if start < 0 or last not in notes:
        return ""
    tree = ast.parse(notes[start : notes.index(last) + len(last)])
    names = {node.id for node in ast.walk(tree) if isinstance(node, ast.Name)} - {"state", *vars(builtins)}
    imports = sorted(f"from {_module_of(name, machine)} import {name}" for name in names)
    return "\n".join([*imports, "", *(_wrapped(ast.unparse(statement)) for statement in tree.body)])


def _module_of(name: str, machine: type) -> str:
    """The module that defines a class which the machine's rules use."""
    for base in machine.__mro__:
        if known := vars(sys.modules[base.__module__]).get(name):
            return str(known.__module__)
    return machine.__module__


def _wrapped(call: str) -> str:
    """A call in lines that fit a screen. Hypothesis would take a line for each argument."""
    lines = [""]
    for piece in _pieces(call):
        if lines[-1] and len(lines[-1] + piece) > WIDTH - 4:  # a test indents it
            lines.append("   ")
        lines[-1] += piece
    return "\n".join(lines)


def _pieces(call: str) -> Iterator[str]:
    """The parts of a call between which a line may end. Long bytes become several literals, which Python joins."""
    piece, end = "", 0
    for token in tokenize.generate_tokens(io.StringIO(call).readline):
        if token.type == tokenize.STRING and isinstance(value := ast.literal_eval(token.string), bytes):
            for start in range(0, len(value) or 1, BYTES_IN_A_LITERAL):
                if start:
                    yield piece
                    piece = " "
                piece += repr(value[start : start + BYTES_IN_A_LITERAL])
        else:
            piece += call[end : token.end[1]]
        end = max(end, token.end[1])
        if token.string == ",":
            yield piece
            piece = ""
    yield piece
