"""The API reference: the public names, with their signatures and summaries.

The summaries are read from the source text, since constants and type aliases have no docstring at run time.
"""

from __future__ import annotations

import ast
import inspect
from functools import cache
from itertools import zip_longest
from pkgutil import resolve_name

from vsync.locate import PACKAGE
from vsync.public import APPLICATIONS, public_names
from vsync_dev.manual.markdown import first_paragraph, table
from vsync_dev.manual.signatures import methods, signature

SECTIONS = {
    "vsync.testing.callbacks": None,
    "vsync.testing": "testing",
    "vsync.conform.moves": None,
    "vsync.conform": "checkers",
    "vsync.tools": "tools",
    "vsync.blocking": "blocking",
    "vsync.check": "checkers",
    "vsync.traces": None,
    "vsync.sim": None,
    "vsync": "nodes",
}
"""The section of `reference/api.md` for each public module; the first matching prefix counts. Few programs need the
modules without one, so the page has only their names."""

DEFAULT_TOOLS = (
    *("Service", "Client", "Recovery"),
    *("Map", "Record", "ScanResult", "Watch", "Compacted"),
    *("Session", "LockLost"),
    *("Semaphores", "Deadlock"),
    *("Election", "Leader"),
    *("Queue", "Job", "JobId", "JobCounts"),
    *("CallFailed", "Unanswered", "EntryFailed", "NoSpace"),
)
"""The names of `vsync.tools` that have the section `default-tools`: each default, then its results and errors."""

FIRST = ("run", "Node", "Group", "Service", "Client", "simulate", "search", "Cluster", "check_file")
"""The entry points, which precede the other names of their modules."""


def api(section: str) -> str:
    """The public names of one section, and then the methods of its classes. The site adds all their docstrings."""
    rows: dict[tuple[str, str], tuple[str, str]] = {}
    members = []
    for module, name in _names_in(section):
        if (found := _definition(module, name)) is None:
            raise LookupError(f"the public name {module}.{name} has no definition with a docstring")
        home, docstring = found
        if (home, name) not in rows:  # two modules may export it
            value = resolve_name(f"{module}:{name}")
            rows[home, name] = (f"`{signature(f'{module}.{name}', value)}`", first_paragraph(docstring))
            if inspect.isclass(value) and section != "blocking":
                members += _methods(name, value)
    return "\n\n".join([table(["Name", "Summary"], rows.values()), *members])


def _methods(name: str, cls: type) -> list[str]:
    """Return the paragraphs on the methods of a class, without those that it inherits from a default tool."""
    inherited = {call for base in cls.__mro__[1:] if base.__name__ in DEFAULT_TOOLS for call in methods(base)}
    calls = [f"- `{call}`" for call in methods(cls) if call not in inherited]
    return [f"**{name}**", "\n".join(calls)] if calls else []


def _names_in(section: str) -> list[tuple[str, str]]:
    """Return the modules and names of one section, in their order."""
    defaults = [("vsync.tools", name) for name in DEFAULT_TOOLS]
    if section == "default-tools":
        return defaults
    names, found = public_names(), []
    for module in APPLICATIONS:
        if _section_of(module) == section:
            ordered = sorted(names[module], key=lambda name: FIRST.index(name) if name in FIRST else len(FIRST))
            found += [(module, name) for name in ordered if (module, name) not in defaults]
    return found


def _section_of(module: str) -> str | None:
    if module not in APPLICATIONS:
        return None
    return next(SECTIONS[prefix] for prefix in SECTIONS if module.startswith(prefix))


def protocol_api() -> str:
    """The public names of the modules that have no section."""
    rows = [(f"`{module}`", names) for module, names in public_names().items() if not _section_of(module)]
    return table(["Module", "Public names"], ((module, ", ".join(f"`{n}`" for n in names)) for module, names in rows))


def _definition(module: str, name: str) -> tuple[str, str] | None:
    """Return the module that defines a name, following its imports, and the docstring that it has there."""
    statements = _statements(module)
    for statement, following in zip_longest(statements, statements[1:]):
        match statement:
            case ast.ClassDef() | ast.FunctionDef() | ast.AsyncFunctionDef() if statement.name == name:
                if docstring := ast.get_docstring(statement):  # an overload has none
                    return module, docstring
            case ast.Assign(targets=[ast.Name(target)]) | ast.AnnAssign(target=ast.Name(target)) if target == name:
                match following:
                    case ast.Expr(value=ast.Constant(value=str(text))):
                        return module, text
                return module, ""
            case ast.ImportFrom(module=str(source)) if source.startswith("vsync"):
                for alias in statement.names:
                    wanted = name if alias.name == "*" else alias.name
                    if (alias.asname or wanted) == name and (found := _definition(source, wanted)):
                        return found
    return None


@cache
def _statements(module: str) -> list[ast.stmt]:
    """Return the statements at the top level of a module, including those under an `if`, such as `TYPE_CHECKING`."""
    path = PACKAGE.parent.joinpath(*module.split("."))
    source = (path / "__init__.py" if path.is_dir() else path.with_suffix(".py")).read_text(encoding="utf-8")
    return [each for top in ast.parse(source).body for each in (top.body if isinstance(top, ast.If) else [top])]
