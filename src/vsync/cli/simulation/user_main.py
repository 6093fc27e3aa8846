"""Imports the `main` of a user's program for `vsync replay --main`, without letting the program start a node."""

import contextlib
import importlib.util
import inspect
import os
import sys
import traceback
from collections.abc import Iterator
from importlib.machinery import ModuleSpec
from pathlib import Path
from types import ModuleType
from typing import Any, NoReturn
from unittest.mock import patch

import vsync
import vsync.node
import vsync.testing
from vsync.errors import InputError
from vsync.files.own_source import is_application
from vsync.node.running import Main
from vsync.testing.players.made_calls import Place


class _ReachedRun(BaseException):
    """The program calls `vsync.run` or `search` while it is imported. The argument is its application."""


@contextlib.contextmanager
def imported_main(name: str, *, as_script: bool = False) -> Iterator[Main[Any]]:
    """Yield the function that `app:main`, `app.py:main`, `app.py` or `app` names, or raise `InputError`.

    The program's own modules are forgotten after the block. So each journal finds their globals as a new process does.
    If it has run `as_script`, its classes are pickled and unpickled as those of `__main__` again.
    """
    source, colon, function = name.rpartition(":")
    if not colon or not all(map(str.isidentifier, function.split("."))):  # as in C:\app.py
        source, function = name, ""
    is_file = source.endswith(".py")
    folders = [os.getcwd()]
    if is_file:  # it may have run as a script, or as a module of its package
        path = Path(source).resolve()
        folders[:0] = str(path.parent), str(_above_packages(path))
    before, own_main = set(sys.modules), sys.modules["__main__"]
    with patch.object(sys, "path", [*folders, *sys.path]), patch.object(sys, "argv", [source]):
        try:
            module, main = _main_in(_spec_of(source, is_file=is_file), function)
            if as_script:
                _move_to_main(module, module.__name__)
                sys.modules["__main__"] = module
            yield main
        finally:
            sys.modules["__main__"] = own_main
            _forget(set(sys.modules) - before, tuple(folders), "" if is_file else source.partition(".")[0])


def _forget(modules: set[str], folders: tuple[str, ...], package: str) -> None:
    """Unload those of the modules that are the program's own: in its folders, or in its package wherever that is."""
    for name in sorted(modules):
        file = getattr(sys.modules[name], "__file__", None) or ""
        is_nearby = file.startswith(folders) and "-packages" not in file
        is_in_package = name.partition(".")[0] == package and file.endswith(".py")  # an extension loads only once
        if (is_nearby or is_in_package) and is_application(file):
            module = sys.modules.pop(name)
            # A folder without `__init__.py` stays loaded, and `from folder import name` would find the module in it.
            parent, _, attribute = name.rpartition(".")
            if getattr(sys.modules.get(parent), attribute, None) is module:
                delattr(sys.modules[parent], attribute)


def _move_to_main(owner: object, module: str) -> None:
    """Make the classes and functions that `module` defines in `owner` appear to belong to `__main__`.

    The program cannot simply be imported under that name, since its `if __name__ == "__main__":` must not run.
    """
    for value in [*vars(owner).values()]:
        if (inspect.isclass(value) or inspect.isfunction(value)) and value.__module__ == module:
            value.__module__ = "__main__"
            _move_to_main(value, module)


def _above_packages(file: Path) -> Path:
    """Return the folder from which a file is imported under its full name."""
    folder = file.parent
    while folder.name.isidentifier() and (folder / "__init__.py").is_file():
        if file.with_name(f"{folder.name}.py").is_file() and not (folder.parent / "__init__.py").is_file():
            return file.parent  # for a script in shop/, the name `shop` means shop/shop.py
        folder = folder.parent
    return folder


def _spec_of(source: str, *, is_file: bool) -> ModuleSpec:
    spec = None
    if is_file and (path := Path(source)).is_file():
        packages = path.resolve().parent.relative_to(_above_packages(path.resolve())).parts
        spec = importlib.util.spec_from_file_location(".".join([*packages, path.stem]), path.resolve())
    elif not is_file:
        with contextlib.suppress(ImportError, ValueError), _without_nodes(source):
            spec = importlib.util.find_spec(source)  # this imports the packages above it
    if spec is None or spec.loader is None:
        kind = "file" if is_file else "module"
        raise InputError(f"there is no {kind} {source!r}: name your program as in --main app.py or --main app:main")
    return spec


def _main_in(spec: ModuleSpec, function: str) -> tuple[ModuleType, Main[Any]]:
    """Run a module up to its `vsync.run`, if it calls that at all."""
    assert spec.loader is not None
    module = importlib.util.module_from_spec(spec)
    passed = None
    try:
        with _without_nodes(spec.name):
            if spec.parent and spec.parent != spec.name and spec.name not in sys.modules:
                importlib.import_module(spec.parent)
                module = sys.modules.get(spec.name, module)  # the package may have imported it
            sys.modules.setdefault(spec.name, module)  # msgspec and dataclasses look up the module of a class
            if module.__spec__ is spec:
                spec.loader.exec_module(module)
    except _ReachedRun as reached:
        passed = reached.args[0]
    except (Exception, SystemExit) as error:
        frames = [each for each in traceback.extract_tb(error.__traceback__) if is_application(each.filename)]
        place = f" at {Place(frames[-1].filename, frames[-1].lineno or 0)}" if frames else ""
        raise InputError(f"cannot import {spec.name}{place}: {type(error).__name__}: {error}") from None
    main: Main[Any] = passed if passed and not function else _function_in(module, function or "main")
    return module, main


def _function_in(module: ModuleType, name: str) -> Any:
    found: Any = module
    for part in name.split("."):
        found = getattr(found, part, None)
        if isinstance(found, type) and any(each.__name__ == "NodesMachine" for each in found.__mro__):
            raise InputError(f"{part} is a NodesMachine, whose calls only the machine can make: leave out --main")
    if not callable(found):
        others = [key for key, value in vars(module).items() if inspect.iscoroutinefunction(value)]
        advice = f"its async functions are {', '.join(others)}" if others else "it needs an `async def main(node)`"
        raise InputError(f"{module.__name__} has no function {name!r}: {advice}")
    return found


@contextlib.contextmanager
def _without_nodes(program: str) -> Iterator[None]:
    """Prevent the program from starting a node or a search during the `with` body.

    A program that starts its node when it is imported would join the real cluster, with the real data directory.
    """

    def run(main: Main[Any], **settings: object) -> NoReturn:
        raise _ReachedRun(main)

    def refuse(*arguments: object, **settings: object) -> NoReturn:
        raise InputError(f'{program} opens a node when it is imported: put that under `if __name__ == "__main__":`')

    with (
        patch.object(vsync, "run", run),
        patch.object(vsync.node, "run", run),
        patch.object(vsync.testing, "search", run),
        patch.object(vsync.node.Node, "__aenter__", refuse),
    ):
        yield
