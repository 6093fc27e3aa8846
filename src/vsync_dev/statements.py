"""Statement coverage of the protocols and the site by runs, measured with the package `coverage`.

Only statements inside functions count. A statement is identified by its function and the text of its first line, not by
a line number, which would change with every edit.
"""

from __future__ import annotations

import ast
import contextlib
import importlib
import importlib.util
from collections.abc import Iterator
from typing import Any, Final

from attrs import frozen

from vsync.errors import EngineError
from vsync.files.locate import PACKAGE, how_to_install

PACKAGES: Final = ("protocols", "site")
"""Every module of these packages of vsync is measured."""


@frozen(kw_only=True, order=True)
class Statement:
    """A statement: its module, the qualified name of the function ``where`` it stands, and its first line."""

    module: str
    where: str
    text: str

    def __str__(self) -> str:
        return f"{self.module}.{self.where}: {self.text}"


class StatementCoverage:
    """The statements of all modules in ``PACKAGES``, and which of them runs have reached so far.

    Raises:
        EngineError: The package ``coverage`` is not installed.
    """

    def __init__(self) -> None:
        if importlib.util.find_spec("coverage") is None:
            raise EngineError(f"counting statements needs the package coverage, but {how_to_install('coverage')}")
        self._files = {
            ".".join(path.relative_to(PACKAGE).with_suffix("").parts): path
            for package in PACKAGES
            for path in sorted((PACKAGE / package).rglob("*.py"))
        }
        self._tracer: Any = importlib.import_module("coverage").Coverage(
            data_file=None, config_file=False, include=[str(path) for path in self._files.values()]
        )
        self._tracer.set_option("run:disable_warnings", ["no-data-collected"])
        self._tracer.exclude(r"assert_never\(")
        self._statements = {module: self._find_statements(module) for module in self._files}
        self._unreached = dict(self._statements)
        self._traced_lines = dict.fromkeys(self._files, 0)

    @property
    def modules(self) -> list[str]:
        """The measured modules that have statements, by their names inside vsync."""
        return [module for module, statements in self._statements.items() if statements]

    @contextlib.contextmanager
    def measuring(self) -> Iterator[None]:
        """Count the statements that the block reaches in this process and thread."""
        self._tracer.start()
        try:
            yield
        finally:
            self._tracer.stop()

    def amounts(self, module: str) -> tuple[int, int]:
        """The number of reached statements of a module, and the number of all."""
        total = len(self._statements[module])
        return total - sum(each.module == module for each in self.unreached()), total

    def statements(self) -> list[Statement]:
        """All statements, in the order of the code."""
        return [each for by_line in self._statements.values() for each in by_line.values()]

    def unreached(self) -> list[Statement]:
        """The statements that were never reached, in the order of the code."""
        data = self._tracer.get_data()
        for module, path in self._files.items():
            traced = len(data.lines(str(path.resolve())) or ())
            if traced != self._traced_lines[module]:  # the analysis parses the file, which is slow
                self._traced_lines[module] = traced
                missing = self._tracer.analysis2(str(path))[3]
                self._unreached[module] = {n: each for n, each in self._statements[module].items() if n in missing}
        return [each for by_line in self._unreached.values() for each in by_line.values()]

    def _find_statements(self, module: str) -> dict[int, Statement]:
        source = self._files[module].read_text(encoding="utf-8")
        text, functions = source.splitlines(), _functions_by_line(ast.parse(source))
        return {
            line: Statement(module=module, where=functions[line], text=text[line - 1].strip())
            for line in self._tracer.analysis2(str(self._files[module]))[1]
            if line in functions
        }


def _functions_by_line(node: ast.AST, names: tuple[str, ...] = ()) -> dict[int, str]:
    """The lines inside the functions below a node, each with the qualified name of the innermost function."""
    found: dict[int, str] = {}
    for child in ast.iter_child_nodes(node):
        inner = (*names, child.name) if isinstance(child, ast.ClassDef | ast.FunctionDef) else names
        if isinstance(child, ast.FunctionDef):
            found |= dict.fromkeys(range(child.body[0].lineno, (child.end_lineno or 0) + 1), ".".join(inner))
        if not isinstance(child, ast.expr):
            found |= _functions_by_line(child, inner)
    return found
