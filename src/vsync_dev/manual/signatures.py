"""The signatures of public functions and classes, as a caller writes them: `await put(key, value) -> int`.

They leave out the types of the parameters, which `help` shows.
"""

from __future__ import annotations

import ast
import enum
import inspect
import re
import textwrap
from collections.abc import Callable, Iterator
from typing import Any, Final

from vsync.public import has_public_constructor, internal_members, public_members

PLAIN: Final = (bool, int, float, str, bytes, tuple, type(None))
"""The types of the defaults that are spelled out."""


def signature(name: str, value: object) -> str:
    """Return how to call a function or a class. For anything else, and what only vsync constructs, return the name."""
    if inspect.isfunction(value):
        return _call(name, value, is_method=False)
    if inspect.isclass(value) and has_public_constructor(value) and not issubclass(value, Exception | enum.Enum):
        constructor = inspect.getattr_static(value, "__init__")
        if inspect.isfunction(constructor) and not getattr(value, "_is_protocol", False):
            hidden, parameters = internal_members(value), inspect.signature(constructor).parameters.values()
            if not any(each.default is each.empty and f"__init__.{each.name}" in hidden for each in parameters):
                return name + _parameters(constructor, is_method=True, hidden=hidden)
    return name


def methods(cls: type) -> Iterator[str]:
    """Yield the signatures of the public methods of a class."""
    for name in public_members(cls):
        member = inspect.getattr_static(cls, name, None)
        if inspect.isfunction(function := getattr(member, "__func__", member)):
            called = name if member is function else f"{cls.__name__}.{name}"
            yield _call(called, function, is_method=not isinstance(member, staticmethod))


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
    return keyword + call + ("" if result == "None" else f" -> {result}")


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
