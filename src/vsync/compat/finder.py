"""The import hook: it gives a moved module for its old name, and adds the old members to a module that has some.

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
from vsync.compat.members import add_old_members, has_old_members

if TYPE_CHECKING:
    from collections.abc import Sequence
    from importlib.abc import Loader
    from types import CodeType, ModuleType
    from typing import Any, Final
else:
    Loader = object

COMMANDS: Final = {"runtime.fuzz": ("dev", "fuzz")}
"""Modules that were programs and are commands now: `python -m` runs the command."""
DISSOLVED: Final = frozenset({"vsync.engines", "vsync.runtime", "vsync.sim.nodes"})
"""Packages that exist only as prefixes of old names.

`vsync.engines` cannot stand for `vsync.modelcheck`: importing its module `tlc` would replace the subpackage `tlc`
there.
"""


class OldNames:
    """Finds moved modules by their old names, and modules that have old members."""

    def find_spec(
        self, fullname: str, path: Sequence[str] | None = None, target: ModuleType | None = None
    ) -> ModuleSpec | None:
        """Returns the spec of such a module, or None for any other."""
        if not fullname.startswith(("vsync.", "vsync_dev.")):
            return None
        if fullname in DISSOLVED:
            return ModuleSpec(fullname, _Nothing(), is_package=True)
        if new := new_name(fullname):
            return _alias(fullname, new)
        if not has_old_members(fullname):
            return None
        others = (each for each in sys.meta_path if each is not self and hasattr(each, "find_spec"))
        spec = next(filter(None, (finder.find_spec(fullname, path, target) for finder in others)), None)
        if spec and spec.loader:
            spec.loader = _WithOldMembers(spec.loader)
        return spec


def _alias(old: str, new: str) -> ModuleSpec | None:
    """Returns the spec of a module under its old name; None if a moved package has no such module."""
    from importlib.util import find_spec

    present = find_spec(new)
    return present and ModuleSpec(old, _SameModule(new), origin=present.origin)


class _WithOldMembers(Loader):
    """Runs a module with its own loader, and then adds its old members."""

    def __init__(self, loader: Loader) -> None:
        self._loader = loader

    def __getattr__(self, name: str) -> Any:
        return getattr(self._loader, name)

    def exec_module(self, module: ModuleType) -> None:
        """Runs the module, which from then on has its own loader again."""
        assert module.__spec__, "the import system has set it"
        module.__spec__.loader = module.__loader__ = self._loader
        self._loader.exec_module(module)
        add_old_members(module)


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
        if words := COMMANDS.get(fullname.removeprefix("vsync.")):
            source = f"import sys; from vsync.cli import main; sys.exit(main([*{words}, *sys.argv[1:]]))"
        else:
            source = f"import runpy; runpy.run_module({self._new!r}, run_name='__main__', alter_sys=True)"
        return compile(source, f"<{fullname}>", "exec")


class _Nothing(Loader):
    """Loads an empty package."""

    def create_module(self, spec: ModuleSpec) -> None:
        """Lets Python make an empty module."""

    def exec_module(self, module: ModuleType) -> None:
        """Gives the module nothing but the old names of its submodules."""
        add_old_members(module)


def install() -> None:
    """Makes old names importable, and removes the finder of an earlier import.

    Tools such as coverage.py import a package and then restore `sys.modules`, so this module can run twice. Its two
    finders would be of different classes, and would ask each other forever.
    """
    others = [finder for finder in sys.meta_path if type(finder).__module__ != __name__]
    sys.meta_path[:] = [OldNames(), *others]
