"""Loads the pickles that earlier releases wrote of vsync's values, such as a ``Job`` or a ``View``.

An application's ``save`` may return a pickle, which then stays in logs, backups and journals. The application calls
``pickle.loads`` itself, so ``import vsync`` installs an import hook for the two things that may have changed since:

- A pickle names the module that defined its class. ``MOVED`` says where the classes of such a module are now.
- The pickle of an attrs class has its fields by name. A class in ``CHANGED`` gets a ``__setstate__`` that also accepts
  the fields of earlier releases.

`tests/data/pickles.json` has pickles of each release. The classes here do not derive from those of ``importlib.abc``,
because importing it takes longer than the rest of ``vsync --help``.
"""

from __future__ import annotations

import sys
from importlib import import_module
from importlib.machinery import ModuleSpec

TYPE_CHECKING = False
if TYPE_CHECKING:
    from collections.abc import Sequence
    from importlib.abc import Loader
    from types import ModuleType
    from typing import Any, Final
else:
    Loader = object

MOVED: Final = {
    "vsync.cbcast_lists": "vsync.protocols.cbcast_lists",
    "vsync.check.judge": "vsync.check.checker",
    "vsync.check.properties": "vsync.check.guarantees.properties",
    "vsync.failure_detector": "vsync.protocols.failure_detector",
    "vsync.groups": "vsync.protocols.groups",
    "vsync.link": "vsync.protocols.link",
    "vsync.monitors": "vsync.effects",
    "vsync.node.admin": "vsync.node",
    "vsync.node.database": "vsync.node",
    "vsync.node.events": "vsync.node",
    "vsync.node.settings": "vsync.node",
    "vsync.protocols.state_blocks": "vsync.protocols.state_transfer",
    "vsync.protocols.state_member": "vsync.protocols.state_transfer",
    "vsync.state_transfer": "vsync.protocols.state_transfer",
    "vsync.testing.application": __name__,
    "vsync.testing.callbacks": __name__,  # only as the package of the next
    "vsync.testing.callbacks.application": __name__,
    "vsync.testing.histories": "vsync.check.histories",
    "vsync.testing.histories.files": "vsync.check.histories.files",
    "vsync.testing.histories.history": "vsync.check.histories.history",
    "vsync.testing.histories.models": "vsync.check.histories.models",
    "vsync.testing.histories.values": "vsync.check.histories.values",
    "vsync.testing.histories.verdict": "vsync.check.histories.verdict",
    "vsync.tools.backups": "vsync.tools",
    "vsync.tools.clocks": "vsync.tools",
    "vsync.tools.departure": "vsync.tools",
    "vsync.tools.elections": "vsync.tools",
    "vsync.tools.envelopes": "vsync.node.values.rpc",
    "vsync.tools.filters": "vsync.tools",
    "vsync.tools.maps": "vsync.tools",
    "vsync.tools.queues": "vsync.tools",
    "vsync.tools.replies": "vsync.tools",
    "vsync.tools.semaphores": "vsync.tools",
}
"""For each module that defined public values and is gone, a module that has their classes now."""


class Call:
    """Stands in for the class of multicasts in the removed package ``vsync.testing.callbacks``, so that old pickles
    load.
    """

    def __init__(self, payload: object, kind: str) -> None:
        self.payload = payload
        self.kind = kind

    def __repr__(self) -> str:
        return f"Call(payload={self.payload!r}, kind={self.kind!r})"


def _set_fields_or_defaults(self: Any, state: dict[str, Any]) -> None:
    """Restore an attrs class. Its own method would leave a field unset that was added after the pickle was written."""
    import attrs

    for field in attrs.fields(type(self)):
        if field.name in state:
            value = state[field.name]
        elif hasattr(field.default, "factory"):
            value = field.default.factory()
        else:
            value = field.default
        object.__setattr__(self, field.name, value)


def _set_table(self: Any, state: dict[str, Any]) -> None:
    """Restore a ``SymbolTable`` that was pickled as an attrs class."""
    self.__init__(state["fields"])


CHANGED: Final = {
    "vsync.check.histories.history": {"Operation": _set_fields_or_defaults},
    "vsync.check.results": {"CheckResult": _set_fields_or_defaults},
    "vsync.conform.extent": {"Extent": _set_fields_or_defaults},
    "vsync.conform.results": {"RunResult": _set_fields_or_defaults},
    "vsync.conform.search": {"Report": _set_fields_or_defaults},
    "vsync.protocols.state_transfer.blocks": {"Limits": _set_fields_or_defaults},
    "vsync.sim.configuration": {"Configuration": _set_fields_or_defaults},
    "vsync.symbol_table": {"SymbolTable": _set_table},
    "vsync.traces.format": {"Header": _set_fields_or_defaults},
}
"""For each module, the ``__setstate__`` of its classes whose fields have changed."""


class _Finder:
    """Finds the modules in ``MOVED`` and ``CHANGED``, and leaves all others to Python."""

    def find_spec(
        self, name: str, path: Sequence[str] | None = None, target: ModuleType | None = None
    ) -> ModuleSpec | None:
        if name in MOVED:
            return ModuleSpec(name, _MovedLoader(), is_package=True)
        if name not in CHANGED:
            return None
        for finder in sys.meta_path:
            if finder is not self and hasattr(finder, "find_spec"):
                spec = finder.find_spec(name, path, target)
                if spec and spec.loader:
                    spec.loader = _ChangedLoader(spec.loader)
                    return spec
        return None


class _MovedLoader(Loader):
    """Recreates a module that has moved, with only the classes and functions of the module that replaces it.

    Functions are included because the pickle of a ``Model`` refers to one.
    """

    def create_module(self, spec: ModuleSpec) -> None:
        """Let Python make an empty module."""

    def exec_module(self, module: ModuleType) -> None:
        successor = import_module(MOVED[module.__name__])
        vars(module).update({name: value for name, value in vars(successor).items() if callable(value)})


class _ChangedLoader(Loader):
    """Runs a module with its own loader, and then gives its changed classes their ``__setstate__``."""

    def __init__(self, loader: Loader) -> None:
        self._loader = loader

    def __getattr__(self, name: str) -> Any:
        return getattr(self._loader, name)

    def exec_module(self, module: ModuleType) -> None:
        assert module.__spec__, "the import system has set it"
        module.__spec__.loader = module.__loader__ = self._loader
        self._loader.exec_module(module)
        for name, set_state in CHANGED[module.__name__].items():
            getattr(module, name).__setstate__ = set_state


def install() -> None:
    """Install the import hook for old pickles, replacing any that an earlier import of this module has installed.

    Tools such as coverage.py import a package and then restore ``sys.modules``, so this module can run twice. Two hooks
    would ask each other for a module forever.
    """
    others = [finder for finder in sys.meta_path if type(finder).__module__ != __name__]
    sys.meta_path[:] = [_Finder(), *others]
