"""The defaults of the public arguments, settings and options, as values.

`public_api.txt` has their source text, so `timeout=TIMEOUT_SECONDS` reads the same there whatever that constant is.
"""

import argparse
import inspect
import json
import re
from importlib import import_module
from pathlib import Path

import attrs
import msgspec

from vsync import __version__, public
from vsync.cli.commands import COMMANDS
from vsync.cli.parser import load_command
from vsync.version import WIRE_VERSION

BEHIND_NONE = {
    "vsync.node.Settings(disk_seconds_max=None)": "vsync.node.lifecycle.state:HUNG_SECONDS",
    "vsync.conform.Settings(nodes=None), for its cost": "vsync.conform.cost:COST_NODES",
    "vsync check without --budget": "vsync.testing.histories.files:BUDGET",
}
"""The constants that apply where the declared default is None."""


def present_defaults():
    """Return each default as text, by names such as `vsync.tools.Session(timeout)` and `vsync conform --runs`."""
    found = dict(_of_options())
    for module, names in public.public_names().items():
        for name in names:
            value = getattr(import_module(module), name)
            if inspect.isclass(value):
                found.update(_of_class(f"{module}.{name}", value))
            elif inspect.isfunction(value):
                found.update(_of_parameters(f"{module}.{name}", value))
    for name, place in BEHIND_NONE.items():
        module, constant = place.split(":")
        found[name] = getattr(import_module(module), constant)
    return {name: "WIRE_VERSION" if _is_newest_wire(name, value) else _text(value) for name, value in found.items()}


def _is_newest_wire(name, value):
    """Such a default means "as this release behaves", so it has to rise with the wire version."""
    return name.endswith("(wire_version)") and value == WIRE_VERSION


def _of_options():
    for command in map(load_command, COMMANDS):
        for action in command.parser._actions:
            if action.default != argparse.SUPPRESS:
                # Where a command has to know whether an option was given, only its help has the number.
                told = re.search(r"\(default: (\d[\d.]*)\)", action.help or "")
                default = json.loads(told[1]) if told and action.default is None else action.default
                yield f"vsync {command.name} {(action.option_strings or [action.dest])[-1]}", default


def _of_class(name, cls):
    hidden = public.internal_members(cls)
    if public.has_public_constructor(cls):
        defaults = dict(_of_parameters(name, cls)) | {f"{name}({field})": value for field, value in _of_factories(cls)}
        for each in hidden:
            defaults.pop(f"{name}({each.removeprefix('__init__.')})", None)
        yield from defaults.items()
    for member in public.public_members(cls):
        if inspect.isroutine(method := getattr(cls, member, None)) and callable(method):  # a cached_property is not
            yield from _of_parameters(f"{name}.{member}", method)


def _of_parameters(name, function):
    if inspect.isclass(function) and not issubclass(function, msgspec.Struct | tuple):
        function = function.__init__
    if getattr(function, "__module__", "").startswith("vsync"):
        for parameter in inspect.signature(function).parameters.values():
            if parameter.default is not parameter.empty:
                yield f"{name}({parameter.name})", parameter.default


def _of_factories(cls):
    if attrs.has(cls):
        for field in attrs.fields(cls):
            if field.init and isinstance(field.default, attrs.Factory) and not field.default.takes_self:
                yield field.alias, field.default.factory()
    elif issubclass(cls, msgspec.Struct):
        for field in msgspec.structs.fields(cls):
            if field.default_factory is not msgspec.NODEFAULT:
                yield field.name, field.default_factory()


def _text(value):
    """Return a text that is the same in each process, and stays so if a class gets another field with a default."""
    if isinstance(value, set | frozenset):
        return f"{{{', '.join(sorted(map(_text, value)))}}}"
    if attrs.has(type(value)):
        fields = [each.name for each in attrs.fields(type(value)) if getattr(value, each.name) != each.default]
        return f"{type(value).__name__}({', '.join(f'{name}={_text(getattr(value, name))}' for name in fields)})"
    if isinstance(value, Path):
        return repr(str(value))
    if inspect.isroutine(value) or inspect.isclass(value):
        return value.__name__
    return "__version__" if value == __version__ else re.sub(r" at 0x\w+", "", repr(value))
