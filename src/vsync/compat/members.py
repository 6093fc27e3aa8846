"""Adds the old members to a module that has just run: old names, old signatures, and submodules that have moved."""

from __future__ import annotations

from functools import wraps
from importlib import import_module

from vsync.compat import EXPORTS, MODULES, NAMES, SIGNATURES, full_name

TYPE_CHECKING = False
if TYPE_CHECKING:
    from types import ModuleType
    from typing import Any

    from vsync.compat.values import Method

_OLD_PARENTS = frozenset(old.rpartition(".")[0] for old in MODULES)


def has_old_members(module: str) -> bool:
    """Return whether `add_old_members` has anything to add to the module of this name."""
    return module in NAMES or module in SIGNATURES or module in _OLD_PARENTS


def add_old_members(module: ModuleType) -> None:
    """Add to a module and its classes what the tables list for it."""
    elsewhere = {}
    for old, new in NAMES.get(module.__name__, {}).items():
        if isinstance(new, str) and ":" in new:
            elsewhere[old] = new
        else:
            _add_name(module, old, new)
    for path, adapter in SIGNATURES.get(module.__name__, {}).items():
        class_name, method = path.split(".")
        cls = getattr(module, class_name)
        setattr(cls, method, _adapted(getattr(cls, method), adapter))
    if elsewhere or module.__name__ in _OLD_PARENTS:
        _import_on_first_use(module, elsewhere)
    if module.__name__ in EXPORTS:
        vars(module)["__all__"] += EXPORTS[module.__name__]


def _add_name(module: ModuleType, old: str, new: object) -> None:
    class_name, _, name = old.rpartition(".")
    owner = getattr(module, class_name) if class_name else module
    if isinstance(new, str):
        found = [vars(each)[new] for each in getattr(owner, "__mro__", (owner,)) if new in vars(each)]
        new = found[0] if found or not class_name else _instance_attribute(new)
    setattr(owner, name, new)


def _instance_attribute(name: str) -> property:
    return property(lambda self: getattr(self, name), lambda self, value: setattr(self, name, value))


def _adapted(method: Method, adapter: Method) -> Method:
    @wraps(method)
    def adapted(*arguments: Any, **keywords: Any) -> Any:
        return adapter(method, *arguments, **keywords)

    return adapted


def _import_on_first_use(module: ModuleType, elsewhere: dict[str, str]) -> None:
    """Give the module a ``__getattr__``. Importing these members now would fail if their new home imports it."""
    own = vars(module).get("__getattr__")

    def __getattr__(name: str) -> object:
        if name in elsewhere:
            home, _, member = elsewhere[name].partition(":")
            return getattr(import_module(full_name(home)), member)
        if f"{module.__name__}.{name}" in MODULES:
            return import_module(f"{module.__name__}.{name}")
        if own:
            return own(name)
        raise AttributeError(f"module {module.__name__!r} has no attribute {name!r}", name=name, obj=module)

    vars(module)["__getattr__"] = __getattr__
