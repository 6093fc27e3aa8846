"""Makes the mutants of the protocols' code and of the other targets (`code_targets`), from their syntax trees.

- ``drop``: an assignment to an attribute or an item, an augmented assignment, a ``del``, a call or an ``await``
  whose result is not used, or a ``return``, ``break`` or ``continue`` that ends a longer branch, is skipped.
- ``always``: an operand of ``and``, a filter, a comparison for equality or membership, or a condition is true.
- ``never``: an operand of ``or``, or the condition of an early return or of a choice between two branches, is false.
- ``one``: a loop or a comprehension stops after its first item.
- ``boundary``: ``<`` becomes ``<=``, and the like.
- ``swap``: ``min`` becomes ``max``, and the reverse.

Assertions, constructors and snapshots are not mutated.

Neither mutmut nor Cosmic Ray fits. Both count any failing test as a kill, both lack the rules that skip an update or
force one operand of a guard, and Cosmic Ray starts the tests again for each mutant.
"""

from __future__ import annotations

import ast
from collections import Counter
from collections.abc import Callable, Iterable, Iterator, Mapping
from itertools import accumulate
from pathlib import Path
from typing import Final

from vsync.files.locate import PACKAGE
from vsync_dev.mutants.by_rule.code_targets import TARGETS
from vsync_dev.mutants.by_rule.mutant import Rule, RuleMutant, digest_of, key_of, with_unique_keys, wrapped

PROTOCOLS: Final = PACKAGE / "protocols"
NOT_MUTATED: Final = ("__init__", "__attrs_post_init__", "__repr__", "__str__", "snapshot", "as_json")

_BOUNDARIES: Final[Mapping[type[ast.cmpop], type[ast.cmpop]]] = {
    ast.Lt: ast.LtE, ast.LtE: ast.Lt, ast.Gt: ast.GtE, ast.GtE: ast.Gt,
}  # fmt: skip
_EXITS: Final = (ast.Return, ast.Raise, ast.Break, ast.Continue)

_Function = ast.FunctionDef | ast.AsyncFunctionDef
_Change = tuple[Rule, ast.expr | ast.stmt, str]
"""The rule, the node, and for ``boundary`` and ``swap`` its new text."""


def code_mutants(package: Path = PROTOCOLS) -> list[RuleMutant]:
    """All mutants of the modules in a package. Each module or package directly inside it is a protocol.

    The files of the ``TARGETS`` beside the package are mutated too.
    """
    files = {
        path: path.relative_to(package).parts[0].removesuffix(".py").title().replace("_", "")
        for path in sorted(package.rglob("*.py"))
    }
    for protocol, target in TARGETS.items():
        paths = (path for pattern in target.files for path in sorted(package.parent.glob(pattern)))
        files |= {path: protocol for path in paths if path.stem != "snapshots"}
    return list(with_unique_keys(each for path, protocol in files.items() for each in _of_file(path, protocol)))


def probed(path: Path, mutants: Mapping[int, RuleMutant]) -> bytes:
    """The text of a module that behaves as the original, and reports where each mutant would behave differently.

    It calls the functions of ``Probes`` by the name ``probes_``. No line changes its number.
    """
    text = path.read_bytes()
    wraps = []
    for number, mutant in mutants.items():
        if mutant.rule == "drop":
            before, after = f"probes_.reached({number}); ", ""
        elif mutant.rule in ("always", "never"):
            before, after = f"probes_.condition(probes_.begun({number}), {mutant.rule == 'always'}, (", "))"
        elif mutant.rule == "one":
            before, after = f"probes_.several({number}, (", "))"
        elif mutant.rule == "swap" or any(part in mutant.replacement for part in (":=", "await ", "next(")):
            # To evaluate it twice might change something.
            before, after = f"(probes_.reached({number}) or (", "))"
        else:
            before, after = "probes_.compared((", f"), {number}, lambda: {' '.join(mutant.replacement.split())})"
        wraps.append((mutant.span, before, after))
    return wrapped(text, wraps)


class Probes:
    """Collects the numbers of the mutants that would have changed a value, or skipped a statement."""

    def __init__(self) -> None:
        self._changed: set[int] = set()
        self._unfinished: Counter[int] = Counter()
        self.reached = self._changed.add

    @property
    def affected(self) -> set[int]:
        """The numbers. A condition that has raised counts too, since its mutant does not evaluate it."""
        return self._changed.union(+self._unfinished)

    def begun(self, number: int) -> int:
        self._unfinished[number] += 1
        return number

    def condition(self, number: int, forced: bool, value: object) -> object:
        self._unfinished[number] -= 1
        if bool(value) is not forced:
            self.reached(number)
        return value

    def several(self, number: int, items: Iterable[object]) -> Iterator[object]:
        for index, item in enumerate(items):
            if index > 0:
                self.reached(number)
            yield item

    def compared(self, value: object, number: int, mutated: Callable[[], object]) -> object:
        if number not in self._changed and mutated() != value:
            self.reached(number)
        return value


def _of_file(path: Path, protocol: str) -> Iterator[RuleMutant]:
    text = path.read_bytes()
    starts = [0, *accumulate(map(len, text.splitlines(keepends=True)))]
    for function in _functions(ast.parse(text, path)):
        body = function.body[1:] if ast.get_docstring(function) else function.body
        digest = digest_of("\n".join(map(_text, body)))
        changes = dict.fromkeys(change for statement in body for change in _changes(statement, function))
        if protocol in TARGETS and TARGETS[protocol].loops:
            changes |= dict.fromkeys(change for statement in body for change in _loops(statement))
        for rule, node, new in sorted(changes, key=lambda change: (change[1].lineno, change[1].col_offset)):
            start = starts[node.lineno - 1] + node.col_offset
            end = starts[(node.end_lineno or 0) - 1] + (node.end_col_offset or 0)
            old, binds = text[start:end].decode(), _binds(node)
            # The old text stays, so that the function keeps its lines, its free variables, and the names that it binds.
            replacement = {
                "drop": f"if False: {old}",
                "always": f"(({old}) or True)" if binds else f"(True or ({old}))",
                "never": f"(({old}) and False)" if binds else f"(False and ({old}))",
                "one": f"__import__('itertools').islice(({old}), 1)",
            }.get(rule, f"({new}{chr(10) * old.count(chr(10))})")
            yield RuleMutant(
                side="code",
                protocol=protocol,
                key=key_of(function.name, rule, new if rule == "boundary" else _text(node)),
                rule=rule,
                digest=digest,
                path=path,
                line=node.lineno,
                span=(start, end),
                replacement=replacement,
            )


def _text(node: ast.AST) -> str:
    """The text of a node, the same in all versions of Python, which differ in the quotes of f-strings."""
    return ast.unparse(node).replace('"', "'")


def _functions(node: ast.Module | ast.ClassDef) -> Iterator[_Function]:
    for child in node.body:
        if isinstance(child, ast.ClassDef):
            yield from _functions(child)
        elif isinstance(child, _Function) and child.name not in NOT_MUTATED:
            yield child


def _changes(node: ast.AST, function: _Function) -> Iterator[_Change]:
    """The changes to a node and to all below it."""
    match node:
        case ast.Assert() | ast.Raise() | ast.Expr(value=ast.Call(func=ast.Name(id="assert_never"))):
            return
        case ast.AugAssign() | ast.Delete() | ast.Expr(value=ast.Call() | ast.Await()):
            yield "drop", node, ""
        case ast.Assign(targets=targets) if any(map(_is_state, targets)):
            yield "drop", node, ""
        case ast.If(test=test, body=body, orelse=orelse):
            exits = isinstance(body[-1], _EXITS)
            yield from _forced(test, always=bool(orelse) or not exits or len(body) > 1, never=bool(orelse) or exits)
            if len(body) > 1 and isinstance(body[-1], ast.Return | ast.Break | ast.Continue):
                yield "drop", body[-1], ""
        case ast.IfExp(test=test):
            yield from _forced(test, always=True, never=True)
        case ast.While(test=test):
            yield from _operands(test)
        case ast.comprehension(ifs=tests):
            yield from (change for test in tests for change in _forced(test, always=True, never=False))
        case ast.match_case(guard=ast.expr() as test):
            yield from _forced(test, always=True, never=False)
        case ast.Return(value=ast.expr() as value) if function.returns and _text(function.returns) == "bool":
            yield from _operands(value)
        case ast.BoolOp() if _is_boolean(node):
            yield from _operands(node)
        case ast.Compare(left=left, ops=operators, comparators=others):
            for index, operator in enumerate(operators):
                if type(operator) in _BOUNDARIES:
                    new = [*operators[:index], _BOUNDARIES[type(operator)](), *operators[index + 1 :]]
                    yield "boundary", node, _text(ast.Compare(left, new, others))
        case ast.Call(func=ast.Name(id="min" | "max" as name), args=arguments, keywords=keywords):
            yield "swap", node, _text(ast.Call(ast.Name("max" if name == "min" else "min"), arguments, keywords))
    for child in ast.iter_child_nodes(node):
        if isinstance(child, ast.Compare) and not isinstance(node, ast.BoolOp | ast.UnaryOp | ast.If | ast.While):
            yield "always", child, ""
        yield from _changes(child, function)


def _loops(statement: ast.stmt) -> Iterator[_Change]:
    """The changes that cut each loop and comprehension in a statement short."""
    for node in ast.walk(statement):
        if isinstance(node, ast.For) or (isinstance(node, ast.comprehension) and not node.is_async):
            yield "one", node.iter, ""


def _forced(test: ast.expr, *, always: bool, never: bool) -> Iterator[_Change]:
    """The changes to a condition. If it has several operands, the change to each stands for that to the whole."""
    operator = type(test.op) if isinstance(test, ast.BoolOp) else None
    if always and operator is not ast.And:
        yield "always", test, ""
    if never and operator is not ast.Or:
        yield "never", test, ""
    yield from _operands(test)


def _operands(test: ast.expr) -> Iterator[_Change]:
    if isinstance(test, ast.UnaryOp):
        yield from _operands(test.operand)
    elif isinstance(test, ast.BoolOp):
        for operand in test.values:
            yield "always" if isinstance(test.op, ast.And) else "never", operand, ""
            yield from _operands(operand)


def _binds(node: ast.AST) -> bool:
    return any(isinstance(each, ast.NamedExpr) for each in ast.walk(node))


def _is_state(target: ast.expr) -> bool:
    return any(isinstance(each, ast.Attribute | ast.Subscript) for each in ast.walk(target))


def _is_boolean(node: ast.expr) -> bool:
    """Whether an expression is a truth value, unlike ``given or default``."""
    if isinstance(node, ast.BoolOp):
        return isinstance(node.op, ast.And) or any(map(_is_boolean, node.values))
    return isinstance(node, ast.Compare | ast.UnaryOp)
