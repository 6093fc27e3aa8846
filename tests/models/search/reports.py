"""The report of a failing run: what is wrong, which check says so, the last steps, and a program that repeats it."""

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

from models.search.broken import Broken
from models.search.step_rules import Owed, WrongStep
from vsync.actions import SENDING
from vsync.modelcheck.validation.methods import methods_of

WIDTH: Final = 120
FACTS_SHOWN: Final = 6
FRAMES_SHOWN: Final = 3
BYTES_IN_A_LITERAL: Final = 24
CHECKS: Final = frozenset({"demand", "owes", "require", "require_equal", "require_refusal"})
"""These functions raise the error for the rule that calls them."""


def first_sentence(error: Exception) -> str:
    """The rule that a run has broken; or the exception, and the function that has raised it."""
    if isinstance(error, Broken):
        return str(error)
    frame, _ = [*traceback.walk_tb(error.__traceback__)][-1]
    return f"{frame.f_code.co_qualname} raises {type(error).__name__}: {error!s:.300}".removesuffix(": ")


def places_of(error: BaseException) -> list[tuple[str, int]]:
    """The file and the line of the rule that has failed, or of the exception; nothing if the error was not raised.

    If the rule has called for a packet, the place at which that was checked follows.
    """
    frames = [(frame.f_code, line) for frame, line in traceback.walk_tb(error.__traceback__)]
    raised = [(code.co_filename, line) for code, line in frames if code.co_name not in CHECKS][-1:]
    if isinstance(error, WrongStep) and isinstance(error.source, Owed):
        return [error.source.place, *raised]
    return raised


def kind_of_check(error: Broken) -> str:
    """Whether a step rule or a guarantee has failed, and where that is."""
    kind = "step rule" if isinstance(error, WrongStep) else "guarantee"
    places = places_of(error)
    return f"the {kind} at {_told(*places[0])}" if places else f"a {kind}"


def report(error: Exception, steps: Sequence[str], program: str) -> str:
    """The text for an error that has ended a run after these steps."""
    lines = textwrap.wrap(first_sentence(error), WIDTH, subsequent_indent="  ")
    lines += _details(error)
    if isinstance(error, Broken):
        for advice in _advice(error):
            lines += textwrap.wrap(advice, WIDTH, break_long_words=False, break_on_hyphens=False)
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


def _advice(error: Broken) -> Iterator[str]:
    """Which check has failed, and whether it may be the check that has to change."""
    yield f"This is {kind_of_check(error)}."
    yield from (f"The packet that it calls for is checked at {_told(*place)}." for place in places_of(error)[1:])
    if not isinstance(error, WrongStep):
        yield "Users rely on it, so it has to hold after a change of the module too. Correct the protocol."
        return
    changed = "the module" if "!" in error.source else f"the module, or of what {error.source} promises"
    yield f"It has to follow a change of {changed}. If you have made none, correct the Python."


def _told(file: str, line: int) -> str:
    """A place in the form that an editor opens."""
    path, here = Path(file), Path.cwd()
    return f"{path.relative_to(here) if path.is_relative_to(here) else path}:{line}"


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
