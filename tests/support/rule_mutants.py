"""The small mutations of a rule in TLA+, such as a student makes by a slip, or to see what a part is for."""

import warnings

import tree_sitter_tlaplus
from tree_sitter import Language, Parser

from vsync.learn.rules import definition_of

COMPARISONS = {"eq": "=", "neq": "#", "lt": "<", "leq": "<=", "gt": ">", "geq": ">="}
OTHER_SIGNS = {"in": r"\notin", "notin": r"\in", "plus": "-", "cup": r"\cap", "forall": r"\E", "exists": r"\A"}
WITH_TWO_SIDES = ("plus", "cup", "circ", "land", "implies")


def mutants_of(rule):
    """Each mutant of a rule such as `Flush!Confirm`, under a name of the form `PART -> REPLACEMENT`."""
    text = definition_of(rule).encode()
    with warnings.catch_warnings(action="ignore", category=DeprecationWarning):
        root = Parser(Language(tree_sitter_tlaplus.language())).parse(text).root_node
    mutants = {}
    for node, new in changes_in(root.children[0]):
        name = " ".join(f"{words(node)} -> {new}".split())
        mutants[name] = (text[: node.start_byte] + new.encode() + text[node.start_byte + len(words(node)) :]).decode()
    return mutants


def words(node):
    return node.text.decode().rstrip()


def with_sign(node, sign, new):
    """The text of an expression, with another sign in place of its own."""
    return words(node)[: sign.start_byte - node.start_byte] + new + words(node)[sign.end_byte - node.start_byte :]


def changes_in(node):
    """Each expression at or below a node that can be changed, with a replacement."""
    field = node.child_by_field_name
    sign = field("symbol") or field("quantifier")
    kind = sign.type if sign else None
    if kind == "eq" and words(field("lhs")).endswith("'"):  # an update is dropped
        yield field("rhs"), words(field("lhs"))[:-1]
    elif kind in COMPARISONS:
        yield from ((node, with_sign(node, sign, new)) for other, new in COMPARISONS.items() if other != kind)
    if kind in ("forall", "exists"):
        yield sign, OTHER_SIGNS[kind]
    elif kind in OTHER_SIGNS:
        yield node, with_sign(node, sign, OTHER_SIGNS[kind])
    if kind in (*WITH_TWO_SIDES, "lnot"):
        yield from ((node, words(field(side))) for side in ("lhs", "rhs") if field(side))
    if kind == "circ":
        yield node, rf"{words(field('rhs'))} \o {words(field('lhs'))}"
    if node.type == "nat_number":
        yield node, str(int(words(node)) + 1)
    if node.type == "bound_op" and words(field("name")) in ("Without", "Append"):
        yield node, words(node.named_children[1])
    if node.type == "conj_item":  # with FALSE, each would be the same rule
        yield node.named_children[-1], "TRUE"
    conditions = {
        "operator_definition": [field("definition")],
        "set_filter": [field("filter")],
        "if_then_else": [field("if"), field("then"), field("else")],
        "bounded_quantification": [field("expression")],
    }
    for condition in conditions.get(node.type, ()):
        yield condition, "TRUE"
        yield condition, "FALSE"
    for child in node.named_children:
        yield from changes_in(child)
