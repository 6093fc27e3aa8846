"""Prunes a model's modules for Apalache: removes the unused definitions, and substitutes the overrides.

An *override* is a definition `OVERRIDE_X`, which Apalache uses in place of `X`. But Apalache first type-checks every
definition that it sees. So a definition that only TLC needs, or one like `NoMessage == <<>>`, would make it reject the
whole model.

Pruning must not change a verdict. So a definition is removed only if we are sure where it ends, and nothing that
remains mentions its name. Overrides and definitions whose comment has a `@typeAlias` always remain, because Apalache
uses them without any mention. The main module keeps all its definitions.

Spec: `spec/checks/apalache/`.
"""

import re
from collections.abc import Iterable, Iterator, Mapping
from pathlib import Path
from typing import Final, NamedTuple

from vsync.modelcheck.tla.tla_source import (
    UNNAMED_THEOREM,
    Module,
    extended,
    hides_a_unit,
    outline,
    read_module,
    up_to_end,
    without_comments,
    without_lets,
)

OVERRIDE: Final = "OVERRIDE_"
_DEFINITION: Final = re.compile(
    r"^(?P<name>\w+)(?:\((?:[^()]|\([^()]*\))*\))?\s*==.*\n(?:(?:[ \t]*\n)*[ \t]+\S.*\n)*", re.MULTILINE
)
_INDENTED_LINES: Final = re.compile(r"(?:\n*[ \t]+.*\n)*")
_OPENS_A_UNIT: Final = re.compile(r"\b(?:ASSUME|ASSUMPTION|AXIOM|COROLLARY|LEMMA|LOCAL|PROPOSITION|THEOREM)$")
_FURTHER_UNIT: Final = re.compile(r"\bRECURSIVE\b|\N{DELTA EQUAL TO}|(?<!<)<[\d*+]+>")
"""Matches what `hides_a_unit` overlooks: a RECURSIVE declaration, a definition in Unicode, or a step of a proof."""
_PROOF: Final = re.compile(
    r"(?<!<)<(\d+)>(?:(?:(?!\b(?:COROLLARY|LEMMA|PROPOSITION|THEOREM)\b).)*?<\1>)??[\w.]*\s*QED\b", re.DOTALL
)
"""Matches the steps of one proof, up to the first QED of their level.

An ASSUME among these steps is not an assumption of the module.
"""
_STRING: Final = re.compile(r'"(?:[^"\\\n]|\\.)*"')
_FIELD: Final = re.compile(r"(?<=[\[,])\s*\w+\s*(?:\|->|:(?![>=]))")
_DECLARATION: Final = re.compile(r"\b(?:CONSTANTS?|VARIABLES?)\s+(\w+(?:\s*,\s*\w+)*)")
_LOCAL: Final = re.compile(r"\bLOCAL\s+(?!INSTANCE\b)(?:(\w+)\s*(?:==|\[|\(\s*\w))?")
"""Matches a LOCAL definition, and captures its name. The name is empty for a symbol such as `++`."""


class _Span(NamedTuple):
    """Where a definition is in the text of its module.

    `start` is the offset of its type annotation if it has one, and otherwise equals `first_word`.
    """

    start: int
    first_word: int
    end: int


def pruned(main: str, files: Mapping[str, Path], asked: Iterable[str]) -> dict[str, str]:
    """Returns the text of the module `main` and of each module that it extends, without the unused definitions.

    The keys of the result and of `files` are module names. `asked` names further definitions that have to remain,
    because they are used from outside the modules.

    The result is empty if the model uses an INSTANCE, which can use definitions without naming them. The modules cannot
    then be pruned.
    """
    modules = extended(main, {name: _without_theorems(read_module(path)) for name, path in files.items()})
    spans = {name: dict(_removable(module)) for name, module in modules.items()}
    removable = {
        (module, name): modules[module].text[span.start : span.end]
        for module in modules
        if module != main
        for name, span in spans[module].items()
    }
    moved = {}
    for module, name in removable:
        span = spans[main].get(OVERRIDE + name)
        if span and _fits(modules[main].plain[span.start : span.end], module, spans[module][name], modules):
            removable[module, name] = _renamed(modules[main], span, name)
            moved[OVERRIDE + name] = span
    spans[main] = moved

    remaining = [_with_definitions(module, spans[name], {}) for name, module in modules.items()]
    mentioned = {*asked}
    kept: dict[str, dict[str, str]] = {name: {} for name in modules}
    for text in (waiting := [*remaining]):
        mentioned |= _words(text)
        for module, name in [(module, name) for module, name in removable if _is_needed(name, mentioned)]:
            kept[module][name] = removable.pop((module, name))
            waiting.append(kept[module][name])
    if "INSTANCE" in mentioned:
        return {}
    return {name: _with_definitions(module, spans[name], kept[name]) for name, module in modules.items()}


def definitions_in(text: str) -> dict[str, str]:
    """Returns the source text of each definition in a module by name, with its `@type` comment if it has one."""
    texts = {}
    for found in _DEFINITION.finditer(up_to_end(without_comments(text))):
        start, end = found.span()
        line_above = text.rfind("\n", 0, max(start - 1, 0)) + 1
        if text.startswith("\\* @type:", line_above):
            start = line_above
        closing_comments = _INDENTED_LINES.match(text, end)
        texts[found["name"]] = text[start : closing_comments.end() if closing_comments else end]
    return texts


def _without_theorems(module: Module) -> Module:
    """Returns a module without its unnamed theorems.

    Otherwise each definition that such a theorem mentions would count as used, and could not be removed.
    """
    text = module.text
    for theorem in reversed(list(UNNAMED_THEOREM.finditer(module.plain))):
        if not hides_a_unit(_PROOF.sub("", theorem[0])):
            text = text[: theorem.start()] + text[theorem.start() + len(theorem[0].rstrip()) :]
    return outline(module.path, text)


def _removable(module: Module) -> Iterator[tuple[str, _Span]]:
    """Yields the name and position of each definition in a module that could safely be cut out.

    We skip a definition that is part of something else, such as a named assumption, or whose end is uncertain. We also
    skip one whose comment has a `@typeAlias`.
    """
    for name, definition in module.definitions.items():
        end = definition.start + len(definition.body)
        first_word = end - len(module.plain[definition.line_start : end].lstrip())
        before = module.plain[:first_word].rstrip()
        body = without_lets(_STRING.sub("", definition.body))
        if hides_a_unit(body) or _FURTHER_UNIT.search(body) or _OPENS_A_UNIT.search(before[-20:]):
            continue
        if "@typeAlias" in module.text[len(before) : end]:
            continue
        # All comments since the last word belong to this definition. Left behind, its type would go to the next one.
        is_annotated = "@type" in module.text[len(before) : first_word]
        yield name, _Span(start=len(before) if is_annotated else first_word, first_word=first_word, end=end)


def _is_needed(name: str, mentioned: set[str]) -> bool:
    """Whether a definition is mentioned, is an override, or is replaced by one."""
    return name in mentioned or name.startswith(OVERRIDE) or OVERRIDE + name in mentioned


def _fits(override: str, module: str, place: _Span, modules: Mapping[str, Module]) -> bool:
    """Returns whether an override can be moved from the main module to the position of the definition that it replaces.

    `override` is the override's text, and `place` is the position in `module`. The override must mean the same there.
    So it must mention nothing that is introduced only later, and nothing to which a LOCAL definition gives another
    meaning. Any earlier LOCAL symbol, such as `++`, prevents the move.
    """
    introduced = {name for each in modules.values() for name in each.definitions}
    introduced |= _words(" ".join(names for each in modules.values() for names in _DECLARATION.findall(each.plain)))
    earlier = [each.plain for name, each in extended(module, modules).items() if name != module]
    known = _words(" ".join([*earlier, modules[module].plain[: place.start]]))
    body = _STRING.sub("", override.partition("==")[2])
    mentioned = _words(_FIELD.sub(" ", body))
    local = set(_LOCAL.findall(modules[module].plain[: place.start]))
    return mentioned & introduced <= known and not local & {*mentioned, ""}


def _renamed(module: Module, override: _Span, name: str) -> str:
    """Returns the text of the definition `OVERRIDE_<name>`, renamed to `name`.

    A body of several lines stays in the same columns, because the meaning of a bulleted list depends on them.
    """
    line_start = module.text.rfind("\n", 0, override.first_word) + 1
    definition = module.text[override.first_word : override.end]
    if "\n" not in definition:
        return module.text[override.start : override.first_word] + definition.replace(OVERRIDE + name, name)
    # It begins a new line, since the definition that it replaces may be indented differently.
    lead = module.text[override.start : override.first_word] or "\n" + " " * (override.first_word - line_start)
    return lead + definition.replace(OVERRIDE + name, name + " " * len(OVERRIDE))


def _with_definitions(module: Module, spans: Mapping[str, _Span], kept: Mapping[str, str]) -> str:
    """Returns the text of a module in which each definition in `spans` is replaced by its text in `kept`.

    A definition that is in `spans` but not in `kept` is removed.
    """
    text = module.text
    for name, span in sorted(spans.items(), key=lambda item: item[1], reverse=True):
        before, after = text[: span.start], text[span.end :]
        if name not in kept:
            text = before + (after.removeprefix("\n") if before.endswith("\n") else after)
        elif before[-1].isspace() or kept[name][0].isspace():
            text = before + kept[name] + after
        else:  # an override, in the place of a definition and of its annotation
            text = f"{before}\n{kept[name]}{after}"
    return text


def _words(text: str) -> set[str]:
    """Returns the names that a text may mention. `[Next]_vars` and `WF_vars(Next)` mention `vars`."""
    words = set(re.findall(r"(?<![.\w])\w+", without_comments(text).replace("..", " ")))
    return words | {re.sub(r"^(?:[SW]F)?_", "", word) for word in words}
