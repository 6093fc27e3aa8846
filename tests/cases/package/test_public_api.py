"""The public names keep their members and signatures, are documented, and use public types only.

Signatures are read from the source, so they are the same under every version of Python, and include overloads.
After a deliberate change, run this file with Python to update `public_api.txt`.
"""

import ast
import copy
import difflib
import functools
import importlib
import inspect
import sys
import typing
from collections.abc import Iterator
from pathlib import Path
from typing import NamedTuple

import pytest

from vsync_dev.manual import public
from vsync_dev.renewal import RENEW

STORED = Path(__file__).with_name("public_api.txt")
UPDATE = "python tests/cases/package/test_public_api.py"
PROTOCOL_METHODS = {"__init__", "__call__", "__aenter__", "__aiter__", "__anext__", "__enter__", "__iter__", "__len__"}
FUNCTIONS = ast.FunctionDef | ast.AsyncFunctionDef


class Definition(NamedTuple):
    """Where a name is defined: its statements (several for overloads), and whether a docstring goes with them."""

    module: str
    statements: list[ast.stmt]
    is_documented: bool


class Entry(NamedTuple):
    """One line of the public API, with the annotations in it and the module in which they are written."""

    name: str
    signature: str
    module: str
    annotations: list[ast.expr]
    lacks_docstring: bool = False


# -- Reading the source -------------------------------------------------------------------------


def statements_in(body: list[ast.stmt]) -> Iterator[ast.stmt]:
    for statement in body:
        yield from statements_in(statement.body) if isinstance(statement, ast.If) else [statement]


def definitions_in(module: str, body: list[ast.stmt]) -> dict[str, Definition]:
    found: dict[str, Definition] = {}
    statements = list(statements_in(body))
    for statement, following in zip(statements, [*statements[1:], None], strict=False):
        match statement:
            case ast.FunctionDef(name) | ast.AsyncFunctionDef(name) | ast.ClassDef(name):
                is_documented = bool(ast.get_docstring(statement))
            case ast.Assign([ast.Name(name)]) | ast.AnnAssign(ast.Name(name)):
                is_documented = isinstance(following, ast.Expr) and isinstance(following.value, ast.Constant)
            case _:
                continue
        before = found.get(name, Definition(module, [], False))
        found[name] = Definition(module, [*before.statements, statement], before.is_documented or is_documented)
    return found


@functools.cache
def source_of(module: str) -> tuple[dict[str, Definition], dict[str, tuple[str, str]]]:
    """Return what a module defines, and the module and name of each thing that it imports."""
    body = ast.parse(inspect.getsource(importlib.import_module(module))).body
    imports = [each for each in statements_in(body) if isinstance(each, ast.ImportFrom)]
    imported = {}
    for source, name in [(each.module, name) for each in imports for name in each.names]:
        if name.name == "*":
            imported |= {starred: (source, starred) for starred in source_of(source)[0]}
        else:
            imported[name.asname or name.name] = source, name.name
    return definitions_in(module, body), imported


def origin_of(module: str, name: str) -> tuple[str, str] | None:
    """Follow imports to the module of vsync that defines a name; None if no such module does."""
    if module.partition(".")[0] not in ("vsync", "sample"):
        return None
    defined, imported = source_of(module)
    if name in defined:
        return sys.modules[module].__name__, name
    return origin_of(*imported[name]) if name in imported else None


# -- The API as lines of text -------------------------------------------------------------------


def function_entries(name: str, definition: Definition, hidden: set[str]) -> Iterator[Entry]:
    functions = [each for each in definition.statements if isinstance(each, FUNCTIONS)]
    overloads = [each for each in functions if "overload" in map(ast.unparse, each.decorator_list)]
    for function in overloads or functions[:1]:
        arguments = copy.deepcopy(function.args)
        parameters = [each for each in ast.walk(arguments) if isinstance(each, ast.arg)]
        for parameter in parameters:
            parameter.annotation = None if f"{function.name}.{parameter.arg}" in hidden else parameter.annotation
        kinds = [ast.unparse(each).rpartition(".")[2] for each in function.decorator_list]
        kinds = [kind for kind in kinds if kind.endswith(("property", "method", "contextmanager"))]
        kinds += ["async"] * isinstance(function, ast.AsyncFunctionDef)
        result = f" -> {ast.unparse(function.returns)}" if function.returns else ""
        signature = f"({ast.unparse(arguments)}){result}" + (f"  # {' '.join(kinds)}" if kinds else "")
        annotations = [each for each in (*(p.annotation for p in parameters), function.returns) if each]
        is_exempt = function.name.startswith("__")  # the docstring of the class covers these
        yield Entry(name, signature, definition.module, annotations, not (definition.is_documented or is_exempt))


def member_entries(name: str, cls: type) -> Iterator[Entry]:
    hidden, members, variables = public.internal_members(cls), {}, set()
    for base in reversed(cls.__mro__):
        if origin := origin_of(base.__module__, base.__name__):
            members |= (own := definitions_in(origin[0], source_of(origin[0])[0][origin[1]].statements[0].body))
            if "__init__" in own:
                nodes = ast.walk(own["__init__"].statements[0])
                stored = [each for each in nodes if isinstance(each, ast.Attribute) and isinstance(each.ctx, ast.Store)]
                variables |= {each.attr for each in stored if ast.unparse(each.value) == "self"}
    for member, definition in members.items():
        first = definition.statements[0]
        if member in hidden or (member.startswith("_") and member not in PROTOCOL_METHODS):
            continue
        if isinstance(first, FUNCTIONS):
            entries = function_entries(f"{name}.{member}", definition, hidden)
            is_inherited = bool(inspect.getdoc(getattr(cls, member)))
            yield from (each._replace(lacks_docstring=each.lacks_docstring and not is_inherited) for each in entries)
        elif isinstance(first, ast.AnnAssign):
            signature = f": {ast.unparse(first.annotation)}" + (f" = {ast.unparse(first.value)}" if first.value else "")
            yield Entry(f"{name}.{member}", signature, definition.module, [first.annotation])
        else:
            yield Entry(f"{name}.{member}", "", definition.module, [])
    for variable in sorted(variables - members.keys() - hidden):
        if not variable.startswith("_"):
            yield Entry(f"{name}.{variable}", "", cls.__module__, [])


def entries_of(names: dict[str, list[str]]) -> list[Entry]:
    """Return the entries of these names. A name that several modules export is spelled out for the first only."""
    entries, seen = [], {}
    for module, name in [(each, name) for each in names for name in sorted(names[each])]:
        path, value, origin = (
            f"{module}.{name}",
            getattr(importlib.import_module(module), name),
            origin_of(module, name),
        )
        assert origin, f"{path} is not defined in vsync"
        definition = source_of(origin[0])[0][origin[1]]
        first, lacks_docstring = definition.statements[0], not definition.is_documented
        if seen.setdefault(origin, path) != path:
            entries.append(Entry(path, f" is {seen[origin]}", module, []))
        elif isinstance(first, FUNCTIONS):
            entries += function_entries(path, definition, set())
        elif isinstance(first, ast.ClassDef):
            bases = [base for base in value.__mro__[1:-1] if issubclass(base, Exception)][:2]
            kind = f"  # class({', '.join(base.__name__ for base in bases)})" if bases else "  # class"
            entries.append(Entry(path, kind, origin[0], [], lacks_docstring))
            entries += member_entries(path, value)
        elif public.INTERNAL.get(path) == public.ALL:
            entries.append(Entry(path, "  # opaque", origin[0], [], lacks_docstring))
        else:
            is_alias = typing.get_origin(value) is not None
            signature = f" = {ast.unparse(first.value)}" if is_alias else "  # constant"
            entries.append(Entry(path, signature, origin[0], [first.value] * is_alias, lacks_docstring))
    return entries


def changes_of(entries: list[Entry]) -> str:
    """How the entries differ from the stored ones. `.ci/renew` shows this too."""
    stored, now = STORED.read_text(encoding="utf-8").splitlines(), as_text(entries).splitlines()
    return "\n".join(difflib.unified_diff(stored, now, "stored", "now", n=0, lineterm=""))


def as_text(entries: list[Entry]) -> str:
    return f"# The public API, as declared in vsync_dev.manual.public. Update it with: {UPDATE}\n" + "".join(
        f"{entry.name}{entry.signature}\n" for entry in entries
    )


def types_in(module: str, annotation: ast.expr) -> Iterator[tuple[str, str]]:
    """Yield the origin of each class or alias of vsync that an annotation names."""
    for node in ast.walk(annotation):
        match node:
            case ast.Name(name):
                origin = origin_of(module, name)
            case ast.Attribute(ast.Name(owner), name) if inspect.ismodule(vars(sys.modules[module]).get(owner)):
                origin = origin_of(vars(sys.modules[module])[owner].__name__, name)
            case _:
                continue
        if origin:
            value = getattr(sys.modules[origin[0]], origin[1], None)
            if inspect.isclass(value) or typing.get_origin(value) is not None:
                yield origin


def internal_types(names: dict[str, list[str]], entries: list[Entry]) -> dict[str, str]:
    """Return the types that public signatures use but that are not public, each with one of its users."""
    exported = {origin_of(module, name) for module in names for name in names[module]}
    return {
        ".".join(origin): entry.name
        for entry in entries
        for annotation in entry.annotations
        for origin in types_in(entry.module, annotation)
        if origin not in exported
    }


# -- Tests --------------------------------------------------------------------------------------


@pytest.fixture(scope="module")
def entries() -> list[Entry]:
    return entries_of(public.public_names())


@pytest.mark.main
def test_members_and_signatures_are_those_that_are_stored(entries: list[Entry]) -> None:
    """No change of the public API goes unnoticed."""
    changes = changes_of(entries)
    assert not changes, f"{RENEW}, or accept these changes of the public API with `{UPDATE}`:\n{changes}"


def test_every_type_in_a_public_signature_is_public(entries: list[Entry]) -> None:
    """A user can name whatever a public function takes or returns."""
    assert internal_types(public.public_names(), entries) == {}


def test_every_public_name_has_a_docstring(entries: list[Entry]) -> None:
    """The API reference is generated from them."""
    assert [entry.name for entry in entries if entry.lacks_docstring] == []


def test_internal_members_exist() -> None:
    """`public.INTERNAL` has no stale entries."""
    for path, members in public.INTERNAL.items():
        module, _, name = path.rpartition(".")
        bases = getattr(getattr(importlib.import_module(module), name), "__mro__", ())
        source = "".join(inspect.getsource(base) for base in bases if base.__module__.startswith("vsync"))
        assert members == public.ALL or all(each.rpartition(".")[2] in source for each in members.split()), path


SAMPLE = '''
from __future__ import annotations
from typing import TYPE_CHECKING
if TYPE_CHECKING:
    from vsync.node.net.peers import Peers

class Base:
    async def inherited(self, peers: list[Peers], *, flag: bool = False) -> None: ...

class Thing(Base):
    """Documented."""
    size: int = 1
    def __init__(self) -> None:
        self.shown = self._hidden = 0
    def _private(self) -> Base: ...
'''


def test_the_checks_can_fail(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    """They see inherited methods, attributes, a missing docstring, and a type that only type checkers import."""
    (tmp_path / "sample.py").write_text(SAMPLE)
    monkeypatch.syspath_prepend(tmp_path)
    found = entries_of(names := {"sample": ["Thing"]})
    assert as_text(found).splitlines()[1:] == [
        "sample.Thing  # class",
        "sample.Thing.inherited(self, peers: list[Peers], *, flag: bool=False) -> None  # async",
        "sample.Thing.size: int = 1",
        "sample.Thing.__init__(self) -> None",
        "sample.Thing.shown",
    ]
    assert [entry.name for entry in found if entry.lacks_docstring] == ["sample.Thing.inherited"]
    assert internal_types(names, found) == {"vsync.node.net.peers.Peers": "sample.Thing.inherited"}


if __name__ == "__main__":
    STORED.write_text(as_text(entries_of(public.public_names())), encoding="utf-8")
