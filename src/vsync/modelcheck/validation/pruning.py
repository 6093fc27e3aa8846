"""Removes from TLC's copies of the specification everything that the replay of a trace does not use.

TLC parses the specification again for each piece of a trace, and copies each definition into each instance of its
module. Most of that is comments, guarantees and refinement mappings, which would cost more than the steps of a piece.

A definition stays if its name occurs in anything that stays, in whichever module. What stays has its original text,
line and column. If something is missing all the same, TLC cannot parse the copies, and gets the whole modules.
The pruning for Apalache, `vsync.modelcheck.tla.pruned`, cannot serve here: it moves lines, and gives up at an INSTANCE.
"""

from __future__ import annotations

import re
from collections import defaultdict
from collections.abc import Collection, Iterable
from functools import lru_cache
from typing import Final

from vsync.modelcheck.tla.tla_source import UNNAMED_THEOREM, Module, outline

_WORD: Final = re.compile(r"\w+")
_STRING: Final = re.compile(r'"(?:[^"\\\n]|\\.)*"')


@lru_cache(maxsize=16)
def pruned(modules: tuple[Module, ...], user: str) -> tuple[Module, ...]:
    """Returns copies of `modules` without the definitions that the TLA+ text `user` cannot use, even indirectly."""
    needed = reached(modules, " ".join([user, *(_with_only(module, ()) for module in modules)]))
    return tuple(outline(module.path, _with_only(module, needed)) for module in modules)


def reached(modules: Iterable[Module], text: str, *, skipping: Collection[str] = ()) -> set[str]:
    """Returns all words that occur in `text`, or in the definitions that `text` uses directly or indirectly.

    The bodies of the definitions named in `skipping` are not searched.
    """
    bodies = defaultdict(list)
    for module in modules:
        for name in module.definitions.keys() - skipping:
            bodies[name].append(module.definitions[name].body)
    unread = [text]
    words: set[str] = set()
    while unread:
        for word in set(_WORD.findall(_STRING.sub("", unread.pop()))) - words:
            words.add(word)
            unread += bodies[word]
    return words


def _with_only(module: Module, names: Collection[str]) -> str:
    """Returns the text of `module` with only the definitions in `names`, and without comments and unnamed theorems.

    Empty lines replace what is removed, so that line numbers stay the same.
    """
    text = module.plain
    for definition in sorted(module.definitions.values(), key=lambda each: -each.start):
        if definition.name not in names:
            start = text.rindex("\n", 0, definition.start)
            while text[start + 1].isspace():  # its parameters take several lines
                start = text.rindex("\n", 0, start)
            end = definition.start + len(definition.body)
            text = text[:start] + "\n" * text.count("\n", start, end) + text[end:]
    text = UNNAMED_THEOREM.sub(lambda theorem: "\n" * theorem[0].count("\n"), text)
    return "\n".join(line.rstrip() for line in text.split("\n"))
