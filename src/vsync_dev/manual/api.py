"""The API reference: the public names, with their signatures and summaries.

The summaries are read from the source text, since constants and type aliases have no docstring at run time.
"""

from __future__ import annotations

import ast
import inspect
import re
from functools import cache
from itertools import zip_longest
from pkgutil import resolve_name

import vsync
from vsync import tools
from vsync.files.locate import PACKAGE
from vsync_dev.manual.markdown import first_paragraph, table
from vsync_dev.manual.public import PUBLIC, public_names
from vsync_dev.manual.signatures import attributes, methods, signature

SECTIONS = {
    "vsync.testing": "testing",
    "vsync.tla": "tla",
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
modules without one, so the page refers to `public.py` for them."""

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
            rows[home, name] = (f"`{signature(f'{module}.{name}', value)}`", _summary(docstring, value))
            if inspect.isclass(value) and (lines := _differences(value) if section == "blocking" else _methods(value)):
                members += [f"**{name}**", "\n".join(f"- {line}" for line in lines)]
    return "\n\n".join([table(["Name", "Summary"], rows.values()), *members])


def _summary(docstring: str, value: object) -> str:
    """Return the first paragraph of a docstring, and the attributes of a class. The settings have their own page."""
    is_listed = value not in (vsync.Settings, vsync.SettingsArguments)
    names = attributes(value) if inspect.isclass(value) and is_listed else []
    return " ".join([first_paragraph(docstring), *_listed("Attributes:", names)])


def _methods(cls: type) -> list[str]:
    """Return the lines on the methods of a class, without those that it inherits from another tool."""
    bases = [base for base in cls.__mro__[1:] if base.__name__ in tools.__all__ and methods(base)]
    inherited = {call for base in bases for call in methods(base).values()}
    return [
        *_listed("All methods of", [base.__name__ for base in bases[:1]]),
        *(f"`{call}`" for call in methods(cls).values() if call not in inherited),
    ]


def _differences(cls: type) -> list[str]:
    """Return the lines on a blocking class. They only name the methods that are called like their asyncio twins."""
    twin = getattr(tools, cls.__name__, None) or getattr(vsync, cls.__name__)
    alike = {re.sub(r"^(await|async) ", "", call) for call in methods(twin).values()}
    differing = {name: call for name, call in methods(cls).items() if call.replace("tools.", "") not in alike}
    return [
        *_listed("As with asyncio:", [name for name in methods(cls) if name not in differing]),
        *(f"`{call}`" for call in differing.values()),
    ]


def _listed(label: str, names: list[str]) -> list[str]:
    return [f"{label} " + ", ".join(f"`{name}`" for name in names) + "."] if names else []


def _names_in(section: str) -> list[tuple[str, str]]:
    """Return the modules and names of one section, in their order."""
    defaults = [("vsync.tools", name) for name in DEFAULT_TOOLS]
    if section == "default-tools":
        return defaults
    names, found = public_names(), []
    for module in PUBLIC:
        if _section_of(module) == section:
            ordered = sorted(names[module], key=lambda name: FIRST.index(name) if name in FIRST else len(FIRST))
            found += [(module, name) for name in ordered if (module, name) not in defaults]
    return found


def _section_of(module: str) -> str | None:
    return next(SECTIONS[prefix] for prefix in SECTIONS if module.startswith(prefix))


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
