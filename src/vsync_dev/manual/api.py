"""The lists of public names in the API reference.

The summaries are read from the source text: constants and type aliases have no docstring at run time, and some modules
cannot be imported without pytest or Hypothesis.
"""

from __future__ import annotations

import ast
from functools import cache
from itertools import zip_longest

from vsync.locate import PACKAGE
from vsync.public import APPLICATIONS, PROTOCOLS, public_names
from vsync_dev.manual.markdown import first_paragraph, table

SECTIONS = {
    "vsync.testing.callbacks": "callbacks",
    "vsync.testing": "testing",
    "vsync.conform": "conform",
    "vsync.tools": "tools",
    "vsync.blocking": "blocking",
    "vsync.check": "traces",
    "vsync.traces": "traces",
    "vsync.sim": "traces",
    "vsync": "nodes",
}
"""The section of `reference/api.md` for each public module; the first matching prefix counts."""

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

FIRST = ("run", "Node", "Group", "Service", "Client", "simulate", "search", "Cluster", "check_file", "Application")
"""The entry points, which precede the other names of their modules."""


def api(section: str) -> str:
    """The public names of one section. The site adds the full documentation of each name."""
    rows: dict[tuple[str, str], tuple[str, str]] = {}
    for module, name in _names_in(section):
        if (found := _definition(module, name)) is None:
            raise LookupError(f"the public name {module}.{name} has no definition with a docstring")
        home, docstring = found  # a name that two modules export is listed once
        rows.setdefault((home, name), (f"`{module}.{name}`", first_paragraph(docstring)))
    return table(["Name", "Summary"], rows.values())


def _names_in(section: str) -> list[tuple[str, str]]:
    """Return the modules and names of one section, in their order."""
    defaults = [("vsync.tools", name) for name in DEFAULT_TOOLS]
    if section == "default-tools":
        return defaults
    names, found = public_names(), []
    for module in APPLICATIONS:
        if next(SECTIONS[prefix] for prefix in SECTIONS if module.startswith(prefix)) == section:
            ordered = sorted(names[module], key=lambda name: FIRST.index(name) if name in FIRST else len(FIRST))
            found += [(module, name) for name in ordered if (module, name) not in defaults]
    return found


def protocol_api() -> str:
    """The public names for those who drive the state machines themselves."""
    names = public_names()
    return table(
        ["Module", "Public names"],
        ((f"`{module}`", ", ".join(f"`{name}`" for name in names[module])) for module in PROTOCOLS),
    )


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
