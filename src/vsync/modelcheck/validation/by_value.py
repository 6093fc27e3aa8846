r"""Has TLC evaluate the arguments of some operators once, instead of at each use.

TLC runs without its cache of arguments, which is unsound (`vsync.modelcheck.tlc.jvm`). So `Range(s)` computes `s` again
for each element, and in nested calls these factors multiply. Small models hardly notice that, but traces have longer
queues. For them, TLC gets copies of the modules in which the operators below bind their arguments first:

    Range(s)  == {s[i] : i \in DOMAIN s}
    Range(s_) == CHOOSE result_ \in {{s[i] : i \in DOMAIN s} : s \in {s_}} : TRUE

The body is always the specification's own text. Its meaning is the same, as long as it does not prime a parameter.
"""

from __future__ import annotations

import re
from pathlib import Path
from typing import Final

from vsync.modelcheck.tla.tla_source import Module

#: By module, the operators that are given an expensive argument, and use it many times.
OPERATORS: Final = {
    "VSTypes": ("Range", "Max", "Rank"),
    "VSGroups": ("ViewsIn",),
    "CbcastLists": ("Latest",),
    "Abcast": ("Precedes",),
    "Groups": ("Record", "Shown", "Unsaid"),
    "StateTransfer": ("Updates",),
}
#: The `OPERATORS` that are actions.
_ACTIONS: Final = ("Record",)
#: TLC also evaluates a LET at each use. These operators begin with an expensive one-line LET, which is bound instead.
_LETS: Final = {"Unsaid": re.compile(r"\s*LET said *== (.*)\n\s*\w+\(\w+\) *==")}
#: Matches the lines that the rewriting adds to a module: the new head of an operator, and the end of its set.
_ADDED: Final = re.compile(r"CHOOSE result_ \\in \{\($|_\} :$|^ \) : .*\} : TRUE")
_PLACE: Final = re.compile(r"(?<=[Ll]ine )(\d+)(, col\w* \d+ to line )(\d+)(, col\w* \d+ (?:of module|in) (\w+))")


def with_arguments_bound(module: Module) -> str:
    """Returns the text of `module`, rewritten so that the operators in `OPERATORS` evaluate each argument only once."""
    text = module.text
    for definition in reversed([*module.definitions.values()]):
        if definition.name not in OPERATORS.get(definition.module, ()):
            continue
        line_start = text.rindex("\n", 0, definition.start) + 1
        head = f"{definition.name}({', '.join(f'{name}_' for name in definition.parameters)}) =="
        bound = ", ".join(f"{name} \\in {{{name}_}}" for name in definition.parameters)
        body = " " * (definition.start - line_start) + definition.body  # its lists of conjuncts have to stay aligned
        let = _LETS[definition.name].match(body) if definition.name in _LETS else None
        if let:
            head = text[line_start : definition.start]
            bound = f"let_ \\in {{{let[1]}}}"
            body = f"{body[: let.start(1)]}let_{body[let.end(1) :]}"
        if definition.name in _ACTIONS:
            wrapped = f"{head} \\E {bound} :\n{body}"
        else:
            wrapped = f"{head} CHOOSE result_ \\in {{(\n{body}\n ) : {bound}}} : TRUE"
        text = text[:line_start] + wrapped + text[definition.start + len(definition.body) :]
    return text


def line_in_original(copy: Path, line: int) -> int:
    """Converts a line number in TLC's rewritten `copy` of a module into the line number in the original module.

    If the module has no rewritten copy, the number is returned unchanged.
    """
    if copy.stem not in OPERATORS or not copy.exists():
        return line
    before = copy.read_text(encoding="utf-8").splitlines()[: line - 1]
    return line - sum(1 for each in before if _ADDED.search(each))


def with_original_lines(message: str, copies: Path) -> str:
    """Returns a message of TLC with its line numbers converted, so that they refer to the original specification.

    `copies` is the folder with the rewritten modules that TLC has read.
    """

    def original(place: re.Match[str]) -> str:
        first, between, last, rest, module = place.groups()
        copy = copies / f"{module}.tla"
        return f"{line_in_original(copy, int(first))}{between}{line_in_original(copy, int(last))}{rest}"

    return _PLACE.sub(original, message)
