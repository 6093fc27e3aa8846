"""The signatures of public functions and classes, as a caller writes them: `await put(key, value) -> int`.

They leave out the types of the parameters, which `help` shows.
"""

from __future__ import annotations

import ast
import enum
import inspect
import re
import textwrap
from collections.abc import Callable
from typing import Any, Final

from vsync_dev.manual.public import has_public_constructor, internal_members, public_members

PLAIN: Final = (bool, int, float, str, bytes, tuple, type(None))
"""The types of the defaults that are spelled out."""

RESULTS: Final = (
    *("NodeInfo", "Watch", "Contents", "Replies", "Operation", "Simulated", "Verdict"),
    *("Cost", "Extent", "Failure", "Report", "CheckResult", "Counts", "Finding", "Violation"),
)
"""The classes whose instances programs only receive, so that their constructors are not shown."""

TYPE_VARIABLES: Final = {"R_co": "Result", "Own": "Data"}
"""How to show the type variables whose names would mean nothing to a caller."""


def signature(name: str, value: object) -> str:
    """Return how to call a function or a class. For anything else, and what only vsync constructs, return the name."""
    if inspect.isfunction(value):
        return _call(name, value, is_method=False)
    if name.rpartition(".")[2] in RESULTS:
        return name
    if inspect.isclass(value) and has_public_constructor(value) and not issubclass(value, Exception | enum.Enum):
        constructor = inspect.getattr_static(value, "__init__")
        if inspect.isfunction(constructor) and not getattr(value, "_is_protocol", False):
            hidden, parameters = internal_members(value), inspect.signature(constructor).parameters.values()
            if not any(each.default is each.empty and f"__init__.{each.name}" in hidden for each in parameters):
                return name + _parameters(constructor, is_method=True, hidden=hidden)
    return name


def methods(cls: type) -> dict[str, str]:
    """Return the signatures of the public methods of a class, by name."""
    calls = {}
    for name in public_members(cls):
        member = inspect.getattr_static(cls, name, None)
        if inspect.isfunction(function := getattr(member, "__func__", member)):
            called = name if member is function else f"{cls.__name__}.{name}"
            calls[name] = _call(called, function, is_method=not isinstance(member, staticmethod))
    return calls


def attributes(cls: type) -> list[str]:
    """Return the public properties and fields of a class, including those that only its docstring declares."""
    section = inspect.cleandoc(cls.__doc__ or "").partition("Attributes:\n")[2].partition("\n\n")[0]
    names = {*public_members(cls), *re.findall(r"^    ([a-z]\w*): ", section, re.MULTILINE)}
    names.discard("exit_code")  # all errors have it, for the commands
    return sorted(names - methods(cls).keys() - internal_members(cls))


def _call(name: str, function: Callable[..., Any], *, is_method: bool) -> str:
    # The source has the result's type in the same words under every version of Python.
    definition = ast.parse(textwrap.dedent(inspect.getsource(function))).body[0]
    assert isinstance(definition, ast.FunctionDef | ast.AsyncFunctionDef)
    result = ast.unparse(definition.returns) if definition.returns else "None"
    manner = " ".join([*map(ast.unparse, definition.decorator_list), result]).lower()
    call = name + _parameters(function, is_method=is_method, hidden=set())
    if "contextmanager" in manner:
        entered = re.sub(r"^[\w.]+\[(.*)\]$", r"\1", result)
        keyword = "async with" if "asynccontextmanager" in manner else "with"
        return f"{keyword} {call}" + ("" if entered == "None" else f" as {entered}")
    keyword = "await " if inspect.iscoroutinefunction(function) else ""
    return keyword + call + ("" if result == "None" else f" -> {TYPE_VARIABLES.get(result, result)}")


def _parameters(function: Callable[..., Any], *, is_method: bool, hidden: set[str]) -> str:
    shown = [
        each.replace(annotation=each.empty, default=_default(each))
        for each in list(inspect.signature(function).parameters.values())[is_method:]
        if f"{function.__name__}.{each.name}" not in hidden and not each.name.startswith("_")
    ]
    return str(inspect.Signature(shown)).replace("=Ellipsis", "=...")


def _default(parameter: inspect.Parameter) -> object:
    is_plain = parameter.default is parameter.empty or type(parameter.default) in PLAIN
    return parameter.default if is_plain else ...
