"""The old names of released modules, classes and functions. Nothing here is needed to read the rest of vsync.

Each module of this package has two tables for one part of the tree:

- ``MODULES`` maps the old name of a module or package to its present name, both without the prefix ``vsync.``.
  Importing the old name gives the same module object.
- ``NAMES`` maps a module to the old names of its members. A key is ``"name"`` or ``"Class.member"``. A value is the
  present name in the same module or class, ``"module:name"`` for something that lives elsewhere, or the object itself.

A module that has an entry in ``NAMES`` ends with ``keep_old_names(__name__)``.
"""

from __future__ import annotations

import sys
from functools import wraps
from importlib import import_module

from vsync.compat import check, cli, dev, node, sim, site, testing, tools, values

_TABLES = (check, cli, dev, node, sim, site, testing, tools, values)

MODULES = {f"vsync.{old}": f"vsync.{new}" for table in _TABLES for old, new in table.MODULES.items()}
NAMES = {f"vsync.{module}": names for table in _TABLES for module, names in table.NAMES.items()}


def new_name(old: str) -> str | None:
    """Return the present name of the module ``old``, or None if it has not moved."""
    for package in (old, *(old[:end] for end, letter in enumerate(old) if letter == ".")):
        if package in MODULES:
            new = MODULES[package] + old[len(package) :]
            return new_name(new) or new
    return None


def keep_old_names(module: str) -> None:
    """Add the old names that ``NAMES`` lists to a module and its classes."""
    for old, new in NAMES[module].items():
        class_name, _, name = old.rpartition(".")
        owner = getattr(sys.modules[module], class_name) if class_name else sys.modules[module]
        if isinstance(new, str) and ":" in new:
            home, _, member = new.partition(":")
            new = getattr(import_module(f"vsync.{home}"), member)
        elif isinstance(new, str):
            found = [vars(each)[new] for each in getattr(owner, "__mro__", (owner,)) if new in vars(each)]
            new = found[0] if found or not class_name else _instance_attribute(new)
        setattr(owner, name, new)


def accept_old_keyword(cls: type, old: str, new: str, *, method: str = "__init__") -> None:
    """Let the constructor of a class, or another method, take an argument under its old name, too."""
    present = getattr(cls, method)

    @wraps(present)
    def either(*arguments: object, **named: object) -> object:
        return present(*arguments, **{new if name == old else name: value for name, value in named.items()})

    setattr(cls, method, either)


def _instance_attribute(name: str) -> property:
    return property(lambda self: getattr(self, name), lambda self, value: setattr(self, name, value))
