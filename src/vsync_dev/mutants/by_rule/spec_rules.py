r"""Makes the mutants of the specification, from the syntax trees of its protocol modules.

The rules apply to the actions, and to all operators that actions use:

- ``drop``: an update ``x' = e`` becomes ``x' = x``. So does one clause of an EXCEPT with several, and a call of an
  operator that only updates, such as ``SendTo``.
- ``always``: a conjunct of a guard, the filter of a set, or the condition of an IF or a CHOOSE becomes TRUE.
- ``never``: a disjunct of a guard, or the condition of an IF, becomes FALSE.
- ``one``: where all are required, one is enough. ``\A x \in S : P`` also holds if ``\E x \in S : P`` does, and
  ``S \subseteq T`` if the two intersect. Both still hold of an empty S, so that this rule only weakens a formula.

They also apply to the operators that a model which holds puts in place of others. Initial states, properties and
fairness are not mutated, and nor are the modules in ``NOT_PROTOCOLS``.

``switchable`` gives a module all its mutants at once, so that TLC parses it only once (mutant schemata; Untch, Offutt
and Harrold 1993). Each has a switch: a definition that the evaluator overrides with TRUE or FALSE.
"""

from __future__ import annotations

import warnings
from collections.abc import Collection, Iterable, Iterator, Mapping
from functools import cache
from pathlib import Path
from typing import Final

import tree_sitter_tlaplus
from attrs import frozen
from tree_sitter import Language, Node, Parser

from vsync.errors import InputError
from vsync.modelcheck.catalog.models import LIST, Model, load_models
from vsync_dev.mutants.by_rule.mutant import Rule, RuleMutant, digest_of, key_of, with_unique_keys, wrapped

NOT_PROTOCOLS: Final = (
    "Channels", "FlushEnvironment", "GroupService", "GroupServiceMapping", "ListLiveness", "ListProperties",
    "LoggedCluster", "Network", "Recovery", "RecoveryGroup", "ReplicatedLocks", "Service", "ServiceMapping", "Store",
    "Survivors", "SystemService", "VSGroups", "VSProperties", "VSTypes",
)  # fmt: skip
"""The services and properties, refinement mappings, bounds and environments, and the modules that protocols share."""

SWITCHES: Final = "MutantSwitches"
"""The module that defines a switch for each mutant."""
REACHED: Final = 42
"""TLC's register for the numbers of the switches that were read."""

_TEMPORAL: Final = frozenset(("always", "eventually", "leads_to", "fairness", "step_expr_or_stutter", "enabled"))
_COMMENTS: Final = ("comment", "block_comment")
_DEFINITIONS: Final = ("operator_definition", "function_definition")
_JUNCTIONS: Final[Mapping[str, Rule]] = {"conj_list": "always", "land": "always", "disj_list": "never", "lor": "never"}
_MONOTONE: Final[Mapping[str, Mapping[str, bool]]] = {
    "lnot": {"rhs": False},
    "implies": {"lhs": False, "rhs": True},
    "in": {"rhs": True},
    "notin": {"rhs": False},
    "subseteq": {"lhs": False, "rhs": True},
    "cup": {"lhs": True, "rhs": True},
    "cap": {"lhs": True, "rhs": True},
    "setminus": {"lhs": True, "rhs": False},
    "set_filter": {"filter": True},
    "let_in": {"expression": True},
    "if_then_else": {"then": True, "else": True},
}


def spec_mutants(directory: Path) -> list[RuleMutant]:
    """All mutants of the protocol modules in a directory. Raises InputError if a module does not parse."""
    paths = sorted(directory.glob("*.tla")) or sorted(directory.glob("*/*.tla"))
    modules = {path.stem: _parse(path, path.read_bytes()) for path in paths}
    models = protocol_models(directory) if any(directory.rglob(LIST)) else []
    protocols = _protocols(modules, {model.checks for model in models})
    scopes = {name: _Scope(_visible(name, modules), _instantiated(name, modules)) for name in protocols}
    used = {node.id for name, scope in scopes.items() for node in scope.used_by_actions(_replacements(name, models))}
    signs = {each for name, scope in scopes.items() for each in scope.guards(_replacements(name, models))}
    return list(
        with_unique_keys(
            _mutant(modules[name].path, protocol, definition, change, signs)
            for name, protocol in protocols.items()
            for definition in modules[name].definitions.values()
            if definition.id in used and definition is not modules[name].definitions.get(f"{name}Outside")
            for change in scopes[name].with_local(definition).changes(_field(definition, "definition"))
        )
    )


def protocol_models(directory: Path) -> list[Model]:
    """The models below the folders ``models`` and ``rules``: neither planted bugs, nor ties to the proofs."""
    return [
        each for each in load_models(directory) if {"models", "rules"} & {*each.folder.relative_to(directory).parts}
    ]


def extended_by(module: Path, folders: Iterable[Path]) -> set[Path]:
    """The file of a module, and those of all modules in the folders that it extends, also indirectly."""
    files = {path.stem: path for folder in folders for path in folder.glob("*.tla")}
    for path in (found := [module]):
        names = _parse(path, path.read_bytes()).extends
        found += [files[name] for name in names if name in files and files[name] not in found]
    return set(found)


def switch_name(number: int) -> str:
    """The name of the switch of the mutant with this number."""
    return f"MutantSwitch{number}"


def switches(numbers: Iterable[int]) -> str:
    """The text of the module SWITCHES. Unless it is overridden, a switch is FALSE, and notes that it was read."""
    lines = [rf"{switch_name(n)} == ~ TLCSet({REACHED}, TLCGet({REACHED}) \cup {{{n}}})" for n in numbers]
    return "\n".join([f"---- MODULE {SWITCHES} ----", "LOCAL INSTANCE TLC", *lines, "===="])


def switchable(path: Path, mutants: Mapping[int, RuleMutant]) -> bytes:
    """The text of a module in which each of these mutants is active while its switch is TRUE.

    A switch is read only where its mutant would change a value.
    """
    text = path.read_bytes()
    wraps = [(_parse(path, text).first_extended, f"{SWITCHES}, ", "")]
    for number, mutant in mutants.items():
        chosen = switch_name(number)
        before, after = {
            "always": ("(IF", f" THEN TRUE ELSE {chosen})"),
            "never": ("(IF", f" THEN ~ {chosen} ELSE FALSE)"),
            "one": ("(IF", f" THEN TRUE ELSE IF {mutant.replacement} THEN {chosen} ELSE FALSE)"),
            "drop": (f"(IF {chosen} THEN {mutant.replacement.strip()} ELSE", ")"),
        }[mutant.rule]
        start, end = mutant.span
        wraps.append((mutant.span, before + _to_column(text, start), after + _to_column(text, end)))
    return wrapped(text, wraps)


def _to_column(text: bytes, place: int) -> str:
    """A new line up to the column of this place. The meaning of a list of conjuncts depends on their columns."""
    return "\n" + " " * len(text[text.rfind(b"\n", 0, place) + 1 : place].decode())


def _one_is_enough(node: Node) -> str:
    """The text of a formula about all elements of a set, weakened so that one of them is enough."""

    def copy(part: Node) -> str:
        text = (part.text or b"")[: _last_token(part).end_byte - part.start_byte].decode()
        return f"(\n{' ' * part.start_point[1]}{text})"

    if _symbol(node) == "subseteq":
        one = rf"{copy(_field(node, 'lhs'))} \cap {copy(_field(node, 'rhs'))} # {{}}"
    else:
        every = _text(_field(node, "quantifier"))
        one = copy(node).replace(every, r"\E".ljust(len(every)), 1)
    return f"(IF {copy(node)} THEN TRUE ELSE {one})\n{' ' * _last_token(node).end_point[1]}"


def _mutant(path: Path, protocol: str, definition: Node, change: _Change, signs: Collection[_Signed]) -> RuleMutant:
    rule, quoted, node, new = change
    return RuleMutant(
        side="spec",
        protocol=protocol,
        key=key_of(_text(_field(definition, "name")), rule, _text(quoted)),
        rule=rule,
        digest=digest_of(_text(definition)),
        path=path,
        line=node.start_point[0] + 1,
        span=(node.start_byte, _last_token(node).end_byte),
        replacement=new,
        weakens=rule != "drop" and (node, rule != "never") in signs,
    )


# -- Modules ----------------------------------------------------------------------------------------------


@frozen(kw_only=True)
class _Module:
    path: Path
    extends: tuple[str, ...]
    first_extended: tuple[int, int]
    definitions: dict[str, Node]
    instances: dict[str, str]


@cache
def _parse(path: Path, text: bytes) -> _Module:
    with warnings.catch_warnings(action="ignore", category=DeprecationWarning):  # the grammar has an older interface
        root = Parser(Language(tree_sitter_tlaplus.language())).parse(text).root_node
    module = next((each for each in root.children if each.type == "module"), None)
    if module is None or root.has_error:
        line = next((each.start_point[0] + 1 for each in _below(root) if each.is_error or each.is_missing), 1)
        raise InputError(f"{path} is not valid TLA+ near line {line}: `vsync models` shows the error")
    extended = [name for each in module.children if each.type == "extends" for name in _parts(each)]
    return _Module(
        path=path,
        extends=tuple(map(_text, extended)),
        first_extended=extended[0].byte_range if extended else (0, 0),
        definitions=_definitions(module.children),
        instances={
            _text(_field(each, "name")): _text(_parts(_field(each, "definition"))[0])
            for each in module.children
            if each.type == "module_definition"
        },
    )


def _definitions(nodes: Iterable[Node]) -> dict[str, Node]:
    return {_text(_field(each, "name")): each for each in nodes if each.type in _DEFINITIONS}


def _protocols(modules: Mapping[str, _Module], with_models: Collection[str]) -> dict[str, str]:
    """The protocol of each module: the nearest one with models that is or extends it, or else itself."""
    found = {name: name for name in modules if name in with_models and name not in NOT_PROTOCOLS}
    for name in (waiting := list(found)):
        for below in modules[name].extends:
            if below in modules and below not in found and below not in NOT_PROTOCOLS:
                found[below] = found[name]
                waiting.append(below)
    return {name: found.get(name, name) for name in sorted(modules) if name not in NOT_PROTOCOLS}


def _is_unbounded(name: str, definition: Node) -> bool:
    """Whether a definition belongs to a module's own next-state relation, which the models replace by bounded ones."""
    module = _text(_field(definition.parent, "name")) if definition.parent else ""
    return name in (f"{module}Next", f"{module}Outside")


def _replacements(module: str, models: Iterable[Model]) -> frozenset[str]:
    """The operators that models put in place of others, if the module is named after the protocol that they check."""
    own = (model for model in models if module.startswith(model.checks) and module != model.checks)
    return frozenset(name for model in own for name in model.configuration.replacements.values())


def _visible(name: str, modules: Mapping[str, _Module]) -> dict[str, Node]:
    below = [_visible(each, modules) for each in modules[name].extends if each in modules]
    return {operator: node for each in (*below, modules[name].definitions) for operator, node in each.items()}


def _instantiated(name: str, modules: Mapping[str, _Module]) -> frozenset[tuple[str, str]]:
    """The actions that a module has from instances, such as ``("Casts", "Close")`` for ``Casts!Close``."""
    found = {each for below in modules[name].extends if below in modules for each in _instantiated(below, modules)}
    for instance, module in modules[name].instances.items():
        if module in modules:
            scope = _Scope(_visible(module, modules), _instantiated(module, modules))
            found |= {(instance, operator) for operator, node in scope.definitions.items() if scope.is_action(node)}
    return frozenset(found)


# -- The rules --------------------------------------------------------------------------------------------

_Change = tuple[Rule, Node, Node, str]
"""The rule, the expression that the key quotes, the expression that is replaced, and what replaces it."""
_Signed = tuple[Node, bool]
"""An expression, and whether an action allows more (True) or less if it becomes true or, as a set, grows."""


class _Scope:
    """The operators that some expression can use, by name, and the actions of its instances."""

    def __init__(self, definitions: dict[str, Node], instantiated: frozenset[tuple[str, str]]) -> None:
        self.definitions, self.instantiated = definitions, instantiated

    def with_local(self, definition: Node) -> _Scope:
        """This scope with the operators that LET defines inside a definition."""
        return _Scope(self.definitions | _definitions(_below(definition)), self.instantiated)

    def used_by_actions(self, replacements: frozenset[str]) -> Iterator[Node]:
        """The definitions of the actions and of these replacements, and of all operators that they use."""
        for definition in self._actions(replacements):
            yield from (each for each in self._expanded(definition) if each.type in _DEFINITIONS)

    def guards(self, replacements: frozenset[str]) -> set[_Signed]:
        """The parts of the guards of the actions, also inside operators. An expression may have both signs."""
        found: set[_Signed] = set()
        waiting = [(self, definition, True) for definition in self._actions(replacements)]
        for scope, node, sign in waiting:
            if (node, sign) in found:
                continue
            found.add((node, sign))
            if node.type in _DEFINITIONS:
                waiting.append((scope.with_local(node), _field(node, "definition"), sign))
            elif node.type in ("bound_op", "identifier_ref"):
                called = scope.definitions.get(_text(_name(node)))
                actions = filter(scope.is_action, _parts(node)[1:])
                waiting += [(scope, each, sign) for each in (called, *actions) if each]
            elif not _updated(node):
                waiting += [(scope, part, sign == same) for part, same in _monotone_parts(node)]
        return found

    def _actions(self, replacements: frozenset[str]) -> Iterator[Node]:
        for name, definition in self.definitions.items():
            roots = self._roots(definition)
            is_property = name.endswith(("Inv", "Prop", "Step")) or any(map(_is_temporal, roots))
            acts = name in replacements or any(map(_has_updates, roots))
            if acts and not is_property and not _is_unbounded(name, definition):
                yield definition

    def is_action(self, node: Node) -> bool:
        """Whether an expression determines a variable. A parameter that stands for an action is named ``action``."""
        return any(_has_updates(root) or self._calls_action(root) for root in self._roots(node))

    def changes(self, node: Node) -> Iterator[_Change]:
        """The changes to an expression and to all that it contains, in the order of the text."""
        if rule := _junction(node):
            for part in _operands(node):
                if not self.is_action(part):
                    if _junction(part) != rule:
                        yield rule, part, part, "TRUE" if rule == "always" else "FALSE"
                elif rule == "always":
                    yield from self._call_that_updates(part)
        elif _symbol(node) == "eq" and (variable := _updated(node)):
            yield "drop", node, _field(node, "rhs"), variable
        elif node.type == "except" and len(clauses := [n for n in node.children if n.type == "except_update"]) > 1:
            yield from (("drop", clause, _field(clause, "new_val"), "@") for clause in clauses)
        elif (_is_universal(node) or _symbol(node) == "subseteq") and not self.is_action(node):
            yield "one", node, node, _one_is_enough(node)
        elif name := {"set_filter": "filter", "choose": "expression", "if_then_else": "if"}.get(node.type):
            condition = _field(node, name)
            if not _junction(condition) and _text(condition) != "TRUE":
                yield "always", condition, condition, "TRUE"
            if name == "if" and _junction(condition) != "never":
                yield "never", condition, condition, "FALSE"
        for child in _parts(node):
            yield from self.changes(child)

    def _call_that_updates(self, call: Node) -> Iterator[_Change]:
        if call.type in ("bound_op", "identifier_ref") and not any(map(self._calls_action, self._roots(call))):
            inside = self._expanded(call)
            primed = sorted({name for each in inside if _updated(each) for name in _variables_of(each, inside)})
            if primed and not any(each.type == "unchanged" for each in inside):
                yield "drop", call, call, f"UNCHANGED <<{', '.join(primed)}>>"

    def _calls_action(self, node: Node) -> bool:
        return "action" in _names(node) or not self.instantiated.isdisjoint(_prefixed(node))

    def _expanded(self, node: Node) -> list[Node]:
        """All nodes of an expression, and of the definitions that it uses."""
        return [each for root in self._roots(node) for each in _below(root)]

    def _roots(self, node: Node) -> list[Node]:
        seen = set()
        for root in (roots := [node]):
            for name in _names(root):
                if name in self.definitions and name not in seen:
                    seen.add(name)
                    roots.append(self.definitions[name])
        return roots


def _monotone_parts(node: Node) -> list[tuple[Node, bool]]:
    """The parts with which a formula or a set grows (True) or shrinks. The condition of an IF does neither."""
    if _junction(node):
        return [(part, True) for part in _operands(node)]
    if node.type == "bounded_quantification":
        sets = [_field(each, "set") for each in _parts(node) if each.type == "quantifier_bound"]
        return [(_field(node, "expression"), True), *((each, not _is_universal(node)) for each in sets)]
    if node.type == "case":
        return [(_parts(arm)[-1], True) for arm in _parts(node) if arm.type in ("case_arm", "other_arm")]
    if node.type == "parentheses":
        return [(_parts(node)[0], True)]
    if _symbol(node) in ("eq", "neq") and _text(_field(node, "rhs")) == "{}":
        return [(_field(node, "lhs"), _symbol(node) == "neq")]
    return [(_field(node, name), same) for name, same in _MONOTONE.get(_symbol(node) or node.type, {}).items()]


# -- Syntax trees -----------------------------------------------------------------------------------------


@cache
def _below(node: Node) -> tuple[Node, ...]:
    """A node and all below it, without comments."""
    return (node, *(each for child in node.children if child.type not in _COMMENTS for each in _below(child)))


@cache
def _names(node: Node) -> tuple[str, ...]:
    """The identifiers that an expression refers to, other than fields of records and operators of instances."""
    fields = {
        _parts(each)[-1].id for each in _below(node) if each.type in ("record_value", "except_update_record_field")
    } | {_name(_field(each, "op")).id for each in _below(node) if each.type == "prefixed_op"}
    return tuple(_text(each) for each in _below(node) if each.type == "identifier_ref" and each.id not in fields)


@cache
def _has_updates(node: Node) -> bool:
    return any(each.type == "unchanged" or _updated(each) for each in _below(node))


@cache
def _is_temporal(node: Node) -> bool:
    return any(each.type in _TEMPORAL for each in _below(node))


@cache
def _prefixed(node: Node) -> frozenset[tuple[str, str]]:
    """The operators of instances that an expression uses, each with the name of its instance."""
    uses = [each for each in _below(node) if each.type == "prefixed_op"]
    return frozenset((_text(_name(_field(each, "prefix"))), _text(_name(_field(each, "op")))) for each in uses)


def _name(node: Node) -> Node:
    """The first identifier of an expression."""
    return next((each for each in _below(node) if each.type == "identifier_ref"), node)


def _updated(node: Node) -> str:
    r"""The variable of an update ``x' = e`` or ``x' \in S``; empty for any other expression."""
    if _symbol(node) in ("eq", "in") and _symbol(primed := _field(node, "lhs")) == "prime" and not _is_tested(node):
        return _text(_field(primed, "lhs"))
    return ""


def _variables_of(update: Node, calls: Iterable[Node]) -> list[str]:
    """The variables that an update sets. If it primes a parameter of its operator, they are those that calls pass."""
    name, definition = _updated(update), update
    while definition.parent and definition.type != "operator_definition":
        definition = definition.parent
    parameters = [_text(each) for each in definition.children_by_field_name("parameter") if each.is_named]
    if name not in parameters:
        return [name]
    operator = _text(_field(definition, "name"))
    own = (call for call in calls if call.type == "bound_op" and _text(_field(call, "name")) == operator)
    arguments = ([each for each in call.children_by_field_name("parameter") if each.is_named] for call in own)
    return [_text(each[parameters.index(name)]) for each in arguments]


def _is_universal(node: Node) -> bool:
    return node.type == "bounded_quantification" and _field(node, "quantifier").type == "forall"


def _is_tested(node: Node) -> bool:
    """Whether an expression is part of the condition of an IF, where ``x' = e`` updates nothing."""
    parent = node.parent
    return parent is not None and (node in parent.children_by_field_name("if") or _is_tested(parent))


def _parts(node: Node) -> list[Node]:
    return [child for child in node.named_children if child.type not in _COMMENTS]


def _field(node: Node, name: str) -> Node:
    return next(each for each in node.children_by_field_name(name) if each.is_named and each.type not in _COMMENTS)


def _symbol(node: Node) -> str:
    symbol = node.child_by_field_name("symbol")
    return symbol.type if symbol else ""


def _junction(node: Node) -> Rule | None:
    """The rule for the operands of a conjunction or disjunction; None for any other expression."""
    return _JUNCTIONS.get(node.type) or _JUNCTIONS.get(_symbol(node))


def _operands(junction: Node) -> list[Node]:
    if _symbol(junction):
        return [_field(junction, "lhs"), _field(junction, "rhs")]
    return [_parts(item)[-1] for item in _parts(junction)]


def _last_token(node: Node) -> Node:
    children = [child for child in node.children if child.type not in _COMMENTS]
    return _last_token(children[-1]) if children else node


def _text(node: Node) -> str:
    """The text of an expression on one line, without comments."""
    text, pieces, done = node.text or b"", [], 0
    for comment in (child for each in _below(node) for child in each.children if child.type in _COMMENTS):
        pieces.append((comment.start_byte - node.start_byte, comment.end_byte - node.start_byte))
    kept = []
    for start, end in sorted(pieces):
        kept.append(text[done:start])
        done = end
    return " ".join(b" ".join([*kept, text[done:]]).decode().split())
