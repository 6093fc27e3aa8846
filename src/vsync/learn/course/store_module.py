"""A student's `store.py`, loaded once for each simulated process, so that those share no variables.

Python has one table of modules, `sys.modules`. So each copy of the program has a table of its own, which its `import`
statements use. But pickle, dataclasses and type hints look for a class in `sys.modules`, by the name of its module.
There they find a proxy, which leads to the module of the copy that is running.
"""

from __future__ import annotations

import builtins
import importlib.util
import os
import sys
import traceback
from collections.abc import Sequence
from contextvars import ContextVar
from functools import partial
from importlib.machinery import ModuleSpec, PathFinder
from pathlib import Path
from types import ModuleType
from typing import Any, Final

_RUNNING: Final = ContextVar[dict[str, ModuleType]]("modules of the running copy")


class StoreCopy:
    """The modules of one server or client: the student's file, and those in its folder that it imports."""

    def __init__(self, path: Path) -> None:
        self._path = path
        self._main = path.stem
        self._modules: dict[str, ModuleType] = {}
        # `importlib.import_module` does not call `__import__`, so the copy gets an `importlib` of its own.
        self._importlib = ModuleType("importlib")
        vars(self._importlib).update(import_module=self._import_module, __getattr__=partial(getattr, importlib))
        if str(path.parent) not in sys.path:
            sys.path.append(str(path.parent))
        # An import of its name may find something else: a package beside it, or an installed module.
        is_package = (path.with_suffix("") / "__init__.py").is_file()
        if is_package or not (path.stem.isidentifier() and self._is_own(path.stem)):
            self._main = "store_main"

    def enter(self) -> ModuleType:
        """Make this the copy of the current task and of the tasks that it starts, and return its main module."""
        _RUNNING.set(self._modules)
        return self._module(self._main)

    def _import(
        self, name: str, globals: Any = None, locals: Any = None, fromlist: Sequence[str] = (), level: int = 0
    ) -> ModuleType:
        """What an `import` statement calls in place of `__import__`."""
        if level:
            name = importlib.util.resolve_name("." * level + name, globals["__package__"])
        top = name.partition(".")[0]
        if not self._is_own(top):
            installed = __import__(name, globals, locals, fromlist)
            return self._importlib if installed is importlib else installed
        module = self._module(name)
        if not fromlist:
            return self._module(top)
        for item in getattr(module, "__all__", ()) if "*" in fromlist else fromlist:
            if not hasattr(module, item) and self._find(f"{name}.{item}"):
                self._module(f"{name}.{item}")
        return module

    def _import_module(self, name: str, package: str | None = None) -> ModuleType:
        name = importlib.util.resolve_name(name, package)
        return self._module(name) if self._is_own(name.partition(".")[0]) else importlib.import_module(name)

    def _is_own(self, name: str) -> bool:
        """Return whether an import of this name refers to one of the student's files.

        An installed module takes precedence over a file of the same name, because the tests may need that module too.
        """
        if type(sys.modules.get(name)) is _ModuleProxy:
            return True
        own = self._find(name)
        first = importlib.util.find_spec(name) if own else None
        return own is not None and first is not None and own.origin == first.origin

    def _find(self, name: str) -> ModuleSpec | None:
        if name == self._main:
            return importlib.util.spec_from_file_location(name, self._path)
        package = name.rpartition(".")[0]
        if package:
            folders = getattr(self._module(package), "__path__", [])
        else:  # the program may have added subfolders to the path
            folders = [each for each in sys.path if Path(os.path.abspath(each)).is_relative_to(self._path.parent)]
        return PathFinder.find_spec(name, folders)

    def _module(self, name: str) -> ModuleType:
        package, _, last = name.rpartition(".")
        parent = self._module(package) if package else None  # which may import this module
        if name in self._modules:
            return self._modules[name]
        spec = self._find(name)
        if spec is None:
            raise ModuleNotFoundError(f"No module named {name!r}", name=name)
        if name != self._main and spec.origin and Path(spec.origin).resolve() == self._path:  # another name for it
            return self._module(self._main)
        module = self._modules[name] = importlib.util.module_from_spec(spec)
        vars(module)["__builtins__"] = vars(builtins) | {"__import__": self._import}
        sys.modules[name] = _ModuleProxy(name)
        assert spec.loader is not None
        try:
            spec.loader.exec_module(module)
        except BaseException:
            del self._modules[name]
            raise
        if parent:
            setattr(parent, last, module)
        return module


class _ModuleProxy(ModuleType):
    """The module of this name in the running copy; or an empty one, if that copy has not imported it."""

    def __getattribute__(self, attribute: str) -> Any:
        module = _RUNNING.get({}).get(super().__getattribute__("__name__"))
        return getattr(module, attribute) if module else super().__getattribute__(attribute)


def loaded(path: Path) -> ModuleType:
    """Return a new copy of the module, with new copies of the files beside it that it imports."""
    return StoreCopy(path).enter()


def described(error: BaseException, path: Path) -> tuple[str, list[str]]:
    """Return a sentence about an exception, and the part of its traceback that is in the student's files."""
    from vsync.testing.service_states import SHARED_STATE

    while isinstance(error, BaseExceptionGroup):
        error = error.exceptions[0]
    lines = own_frames(traceback.extract_tb(error.__traceback__), path)
    text = str(error).replace(SHARED_STATE, "")  # here, each has its own copy of the module
    first, *more = f"{type(error).__name__}: {text}".rstrip(": .").splitlines()
    return f"the run ends with {first[:300].rstrip('.:')}", [*more[:20], *lines]


def own_frames(stack: traceback.StackSummary, path: Path) -> list[str]:
    """Return a line for each of the last frames of a stack that are in the student's files."""
    return [
        f"  {Path(frame.filename).relative_to(path.parent)}, line {frame.lineno}, in {frame.name}: {frame.line}"
        for frame in stack
        if Path(frame.filename).is_relative_to(path.parent)
    ][-10:]
