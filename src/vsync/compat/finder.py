"""Old names of modules: importing a module under its old name gives the same module object as its new name.

`import vsync` installs the finder in front of Python's own, which would load the files of a moved package a second time
under the old name. The classes here do not derive from those in `importlib.abc`, because importing it takes longer than
the rest of `vsync --help`.
"""

from __future__ import annotations

import sys
from importlib import import_module
from importlib.machinery import ModuleSpec
from typing import TYPE_CHECKING

from vsync.compat import new_name

if TYPE_CHECKING:
    from collections.abc import Sequence
    from importlib.abc import Loader
    from types import CodeType, ModuleType
    from typing import Final
else:
    Loader = object

COMMANDS: Final = {"runtime.fuzz": ("dev", "fuzz")}
"""Modules that `python -m` can run under their old names, and the `vsync` command that each stands for."""
DISSOLVED: Final = frozenset({"vsync.runtime"})
"""Packages that exist only as prefixes of old names."""


class OldNames:
    """Finds moved modules by their old names."""

    def find_spec(
        self, fullname: str, path: Sequence[str] | None = None, target: ModuleType | None = None
    ) -> ModuleSpec | None:
        """Returns the spec of a moved module, or None if the module has not moved."""
        if not fullname.startswith("vsync."):
            return None
        if fullname in DISSOLVED:
            return ModuleSpec(fullname, _Nothing(), is_package=True)
        new = new_name(fullname)
        return None if new is None else ModuleSpec(fullname, _SameModule(new))


class _SameModule(Loader):
    """Loads a module under its old name by reusing the module with the new name."""

    def __init__(self, new: str) -> None:
        self._new = new

    def create_module(self, spec: ModuleSpec) -> None:
        """Lets Python make an empty module, which `exec_module` replaces."""

    def exec_module(self, module: ModuleType) -> None:
        """Replaces the empty module by the module with the new name."""
        sys.modules[module.__name__] = import_module(self._new)

    def get_code(self, fullname: str) -> CodeType:
        """Returns the code that `python -m` runs for the old name."""
        words = COMMANDS.get(fullname.removeprefix("vsync."), ())
        source = f"import sys; from vsync.cli import main; sys.exit(main([*{words}, *sys.argv[1:]]))"
        return compile(source if words else "", f"<{fullname}>", "exec")


class _Nothing(Loader):
    """Loads an empty package."""

    def create_module(self, spec: ModuleSpec) -> None:
        """Lets Python make an empty module."""

    def exec_module(self, module: ModuleType) -> None:
        """Leaves the module empty."""


def install() -> None:
    """Makes old names importable. Further calls have no effect."""
    if not any(isinstance(finder, OldNames) for finder in sys.meta_path):
        sys.meta_path.insert(0, OldNames())
