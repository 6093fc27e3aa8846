"""Custom guarantees: a user's function over the events of a trace, named `module:function`.

The function gets all events as they were recorded, in an order in which each message is multicast before it is
delivered. If they violate the guarantee, it yields a sentence and the events that the sentence is about. Its docstring
is shown as the rule.
"""

import sys
import traceback
from collections.abc import Callable, Iterable, Sequence
from importlib import import_module
from pathlib import Path
from typing import Any, ClassVar, Final

from vsync.check.guarantees.past import Histories, Observation
from vsync.check.guarantees.properties import GUARANTEES, Checker, Violation
from vsync.errors import InputError
from vsync.traces.format import ServiceEvent

Function = Callable[[Sequence[ServiceEvent]], Iterable[Any]]
YIELDS: Final = 'a sentence with the events that it is about, as in: yield f"{event.process} leads", event'
SHOWN_MAX: Final = 100


class CustomGuarantee(Checker):
    """The base class for a guarantee that the user defines as a function over all events of a trace."""

    needs = ()
    concerns = ()
    unexercised = "the trace has no events"
    across_groups = True
    own = True
    function: ClassVar[Function]

    def check(self, now: Observation, histories: Histories) -> Violation | None:
        raise AssertionError("the function sees all events together")


def register(name: str) -> None:
    """Imports `module:function` from the current directory or the installed packages, and makes it a guarantee.

    Raises InputError if there is no such function.
    """
    module, _, function = name.partition(":")
    here = str(Path.cwd())
    if here not in sys.path:
        sys.path.insert(0, here)  # it is never removed, because the function may import something later
    try:
        imported = import_module(module)
    except ImportError as problem:
        raise InputError(f"{name}: cannot import {module} ({problem}): correct the name") from None
    except (Exception, SystemExit) as problem:
        raise InputError(f"{name}: importing {module} raised {_describe(problem)}") from None
    found = getattr(imported, function, None)
    if not callable(found):
        where = getattr(imported, "__file__", None) or "a part of Python"
        raise InputError(f"{name}: {module} ({where}) has no function {function!r}: correct the name")
    rule = found.__doc__ or f"(The docstring of {function} would say the rule here.)"
    members = {"function": staticmethod(found), "formula": f"own!{name}", "__doc__": rule}
    GUARANTEES[name] = type(function, (CustomGuarantee,), members)


def custom_violation(name: str, events: Sequence[ServiceEvent]) -> Violation | None:
    """Runs the user's function for the custom guarantee `name`, and returns the first violation, or None.

    Raises InputError if the function raises an exception or yields something invalid.
    """
    checker = GUARANTEES[name]
    assert issubclass(checker, CustomGuarantee), "another guarantee has a checker"
    try:
        found = next((each for each in checker.function(tuple(events)) or () if each is not None), None)
    except (Exception, SystemExit) as problem:
        raise InputError(f"{name}: the function raised {_describe(problem)}") from None
    if found is None:
        return None
    sentence, *about = found if isinstance(found, tuple) else (found,)
    if not isinstance(sentence, str) or not about or not all(isinstance(event, ServiceEvent) for event in about):
        raise InputError(f"{name}: the function yielded {str(found)[:SHOWN_MAX]}, but must yield {YIELDS}")
    lines = [event.line for event in about]
    return Violation(guarantee=name, line=lines[-1], others=tuple(sorted({*lines} - {lines[-1]})), sentence=sentence)


def _describe(problem: BaseException) -> str:
    """Describes an exception in the user's code, with the place where it was raised."""
    if isinstance(problem, SyntaxError):
        return f"SyntaxError: {problem}"
    place = traceback.extract_tb(problem.__traceback__)[-1]
    return f"{type(problem).__name__}: {problem} ({Path(place.filename).name}, line {place.lineno})"
