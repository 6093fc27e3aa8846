"""The words for the values of a counterexample: views, messages, packets, and sets and records of them.

Spec: any; the shapes of views, messages and packets are those of VSTypes, Flush, SiteViews and StateTransfer.
"""

from collections.abc import Iterator, Mapping
from typing import Any, Final

import attrs

from vsync.check.narration import Names, listed, view_text
from vsync.errors import InputError
from vsync.modelcheck.tla.behaviours import named
from vsync.modelcheck.tla.changes import is_empty, is_view
from vsync.modelcheck.tla.values import Function, escaped, read_value

_CARRIERS: Final = ("flush", "close", "handover")
"""The packets whose purpose is to carry messages. Of these it is worth saying that they have none."""
_OF_EPOCHS: Final = ("close", "handover", "settle", "taken", "all settled")
"""The packets whose field `time` has the number of an epoch."""
_OF_CHANGES: Final = frozenset({"change", "who", "process", "group", "by", "credentials"})
"""The fields that a change of a view may have."""


@attrs.frozen
class ValueWords:
    """Puts values into words. `names` has the short names of the messages, such as m1 for "p1-1".

    A pair such as <<p1, 1>> need not be the identifier of a message. It gets that name only with `pairs_are_messages`.
    """

    names: Names
    pairs_are_messages: bool = False

    def of_text(self, text: str) -> str:
        """Returns the words for a value in TLC's notation. A set that TLC has not enumerated stays as it is."""
        try:
            return self.of(read_value(text))
        except InputError:
            return " ".join(text.split())

    def for_comment(self, names: Mapping[str, str]) -> dict[str, str | list[str]]:
        """Returns the words for the names that a comment may use, and for their fields, such as `lease.holder`."""
        words: dict[str, str | list[str]] = {}
        for name, text in names.items():
            try:
                words |= self.with_fields(name, read_value(text))
            except InputError:
                words[name] = self.of_text(text)
        return words

    def with_fields(self, name: str, value: Any) -> dict[str, str | list[str]]:
        """Like `for_comment`, for one name and its value."""
        # The parts of a field such as a key, or of a member such as m, are one thing.
        is_one = isinstance(value, tuple) and ("." in name or len(name) == 1 or not value)
        words = {name: self.of(value) if is_one else self._in_sentence(value)}
        if isinstance(value, Function):
            for field, part in value.items():
                words |= self.with_fields(f"{name}.{self.of(field)}", part)
        return words

    def _in_sentence(self, value: Any) -> str | list[str]:
        """Like `of`, but a set is a list of words, and a record has no empty fields."""
        if isinstance(value, bool):
            return "yes" if value else "no"
        if isinstance(value, Function) and self.of(value).startswith("["):
            return self.of(Function({key: part for key, part in value.items() if not is_empty(part)}))
        if isinstance(value, frozenset):
            return sorted(map(self.of, value))
        # A tuple with a number may be one thing, such as the incarnation <<s1, 2>>, which is not "s1 and 2".
        if isinstance(value, tuple) and not any(isinstance(part, int) for part in value):
            return list(map(self.of, value))
        return self.of(value)

    def of(self, value: Any) -> str:
        """Returns the words for a value."""
        if isinstance(value, bool):
            return str(value).upper()
        if isinstance(value, frozenset):
            return f"{{{', '.join(sorted(map(self.of, value)))}}}"
        if self.pairs_are_messages and _is_identifier(value) and f"{value[0]}-{value[1]}" in self.names.known:
            return self.message(value)
        if isinstance(value, tuple):
            return f"<<{', '.join(map(self.of, value))}>>"
        if isinstance(value, Function):
            return self._record(value)
        return '""' if value == "" else escaped(named(value))

    def of_packet(self, packet: Function) -> str:
        """Returns the words for a record that is in flight."""
        kind = "".join(word.capitalize() for word in str(packet.get("type", "packet")).split())
        details = ", ".join(self._details(packet))
        return f"{kind} ({details})" if details else kind

    def message(self, identifier: Any) -> str:
        """Returns the short name of the message <<sender, number>>."""
        return self.names.of("-".join(map(self.of, identifier)))

    def _record(self, record: Function) -> str:
        if is_view(record):
            return self._view(record)
        if _is_identifier(record.get("id")) and "view" in record:
            return self.message(record["id"])
        if isinstance(record.get("type"), str):
            return self.of_packet(record)
        if isinstance(record.get("change"), str) and record.keys() <= _OF_CHANGES:
            return self._change(record)
        fields = sorted(f"{self.of(key)}: {self.of(part)}" for key, part in record.items())
        return f"[{', '.join(fields)}]"

    def _change(self, change: Function) -> str:
        """Returns the words for a change of a view, such as "add c (group g)"."""
        who, group = change.get("who") or change.get("process"), change.get("group")
        words = [change["change"], *([self.of(who)] if who else []), *([f"(group {self.of(group)})"] if group else [])]
        return f'"{" ".join(words)}"'

    def _view(self, view: Function) -> str:
        if not view["id"]:
            return "no view"
        members = view.get("sites") or view["members"]
        return view_text({"id": view["id"], "members": [self.of(each) for each in members]}, self.names)

    def _details(self, packet: Function) -> Iterator[str]:
        """Yields what a packet says. Empty fields, and timestamps that only a protocol can read, are left out."""
        kind, rest = packet.get("type"), {key: part for key, part in packet.items() if not is_empty(part)}
        rest.pop("type", None)
        is_of_flush = isinstance(packet.get("messages"), frozenset)  # other packets may have fields of the same names
        view = rest.pop("view", None)
        messages = rest.pop("messages", None) if is_of_flush else None
        time = rest.pop("time", None) if is_of_flush else None
        if kind in _OF_EPOCHS and isinstance(time, tuple):
            yield f"for epoch {time[0]}"
        elif isinstance(time, tuple) and _is_identifier(time[0]):
            yield f"{self.of(time[1])} for {self.message(time[0])}" if time[1] else f"for {self.message(time[0])}"
        elif view is not None and not (is_of_flush and kind == "data"):
            yield f"for view {view}" if isinstance(view, int) else f"for {self.of(view)}"
        if messages:
            yield f"with {listed(sorted(map(self.of, messages)))}"
        elif is_of_flush and kind in _CARRIERS:
            yield "with no messages"
        yield from self._of_site_views(rest) if "ballot" in packet and "views" in packet else self._fields(rest)

    def _of_site_views(self, fields: dict[Any, Any]) -> Iterator[str]:
        """Yields what a packet of SiteViews says. It has all views that its sender knows, of which the last matters."""
        views, proposal, ballot = fields.pop("views", ()), fields.pop("proposal", None), fields.pop("ballot", None)
        if proposal and not is_empty(proposal["view"]):
            yield f"{self.of(proposal['view'])}, proposed under ballot {proposal['ballot']}"
        elif ballot:
            yield f"ballot {ballot}"
        elif views and not fields:
            yield f"with {self.of(views[-1])}"
        yield from self._fields(fields)

    def _fields(self, fields: dict[Any, Any]) -> Iterator[str]:
        return (f"{key} {self.of(part)}" for key, part in sorted(fields.items()))


def _is_identifier(value: Any) -> bool:
    return (
        isinstance(value, tuple) and len(value) == 2 and isinstance(value[0], str | int) and isinstance(value[1], int)
    )
