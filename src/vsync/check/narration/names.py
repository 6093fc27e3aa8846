"""Maps the identifiers of a run's processes, groups and messages to the names that users see."""

from __future__ import annotations

import re
from collections import Counter
from collections.abc import Iterable, Sequence
from typing import Final

import attrs

_ADDRESS: Final = re.compile(r"\b(?:(?:[Pp]rocess|[Ss]ite) )?(g?\d+(?:\.\d+){1,2})\b")
_OF_A_NODE: Final = re.compile(r"(\d+)\.\d+(?:\.(\d+))?")


@attrs.define
class Names:
    """The display names of a run's processes, groups and messages. Anything without a name is shown by its identifier.

    Attributes:
        known: The names by identifier, such as ``{"2.1.1": "beta", "g1.1.1": "chat", "2.1.1:1": "m1"}``.
        by_node: Whether to name everything after its node, because the author of an application knows only nodes. Then
            node 2, its site and its first process are all n2, also after a restart. Its third process is n2/3.
    """

    known: dict[str, str] = attrs.field(factory=dict)
    by_node: bool = False
    _namesakes: Counter[str] = attrs.field(factory=Counter, init=False, repr=False)

    def of(self, identifier: object) -> str:
        """Return the name of a process, site, group or message."""
        text = str(identifier)
        if self.by_node and (found := _OF_A_NODE.fullmatch(text)):
            return node_name(found[1]) + ("" if found[2] in (None, "1") else f"/{found[2]}")
        return self.known.get(text, text)

    def of_all(self, identifiers: Iterable[object]) -> list[str]:
        """Return the display name of each of the ``identifiers``, in the same order."""
        return [self.of(identifier) for identifier in identifiers]

    def of_group(self, identifier: object) -> str:
        """Return the name of a group for use in a sentence, such as "group chat".

        The word "group" is not repeated if the name already begins with it, as the simulator's "group 2" does.
        """
        name = self.of(identifier)
        return name if name.startswith("group ") else f"group {name}"

    def add_group(self, identifier: str, name: str) -> None:
        """Register ``name`` as the display name of the group ``identifier``.

        A group that is created again under an old name is a different group, with other views. So it gets a number, as
        in "chat (2)".
        """
        if identifier not in self.known:
            self._namesakes[name] += 1
            self.known[identifier] = name if self._namesakes[name] == 1 else f"{name} ({self._namesakes[name]})"

    def substituted(self, sentence: str) -> str:
        """Return a sentence with names in place of addresses: "Site 2.1 crashes" becomes "beta crashes"."""
        return _ADDRESS.sub(lambda found: found[0] if (n := self.of(found[1])) == found[1] else n, sentence)


def node_name(number: object) -> str:
    """Return the display name of a node, such as "n2". The process of the node's application has the same name."""
    return f"n{number}"


def listed(names: Sequence[str]) -> str:
    """Return names as a list in a sentence: "a", "a and b", "a, b and c"."""
    if len(names) < 2:
        return "".join(names)
    return f"{', '.join(names[:-1])} and {names[-1]}"
