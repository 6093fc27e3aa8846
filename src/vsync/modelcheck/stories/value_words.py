"""Formats the values of a counterexample for its description: views, messages, packets, and sets and records of them.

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
"""The types of packets whose purpose is to carry messages. If such a packet has none, its description says so."""
_OF_EPOCHS: Final = ("close", "handover", "settle", "taken", "all settled")
"""The types of packets whose field `time` has the number of an epoch."""
_OF_CHANGES: Final = frozenset({"change", "who", "process", "group", "by", "credentials"})
"""The fields that a record for a change of a view may have."""


@attrs.frozen
class ValueWords:
    """Formats TLA+ values as short text for the description of a counterexample.

    `names` has the short names of the messages, such as m1 for "p1-1". A pair such as `<<p1, 1>>` need not be the
    identifier of a message. So a bare pair is shown as a message's name only if `pairs_are_messages` is true.
    """

    names: Names
    pairs_are_messages: bool = False

    def of_text(self, text: str) -> str:
        """Parses a value in TLC's notation, and formats it as short text.

        Text that cannot be parsed, such as a set that TLC has not enumerated, is only put on one line.
        """
        try:
            return self.of(read_value(text))
        except InputError:
            return " ".join(text.split())

    def for_comment(self, names: Mapping[str, str]) -> dict[str, str | list[str]]:
        """Returns the text to substitute for each name that a comment may use.

        `names` has the value of each name in TLC's notation. The result also has the fields of records, such as
        `lease.holder`. A set becomes a list with the text of each element.
        """
        words: dict[str, str | list[str]] = {}
        for name, text in names.items():
            try:
                words |= self.with_fields(name, read_value(text))
            except InputError:
                words[name] = self.of_text(text)
        return words

    def with_fields(self, name: str, value: Any) -> dict[str, str | list[str]]:
        """Returns the text to substitute in a comment for one name, whose value is `value`.

        If the value is a record, the result also has an entry for each field, such as `name.id`.
        """
        # A tuple in a field such as a key, or under a one-letter name such as m, is one thing and not a list of things.
        is_one = isinstance(value, tuple) and ("." in name or len(name) == 1 or not value)
        words = {name: self.of(value) if is_one else self._in_sentence(value)}
        if isinstance(value, Function):
            for field, part in value.items():
                words |= self.with_fields(f"{name}.{self.of(field)}", part)
        return words

    def _in_sentence(self, value: Any) -> str | list[str]:
        """Formats a value for use within an English sentence.

        A set, or a tuple without numbers, becomes a list with the text of each element. A truth value becomes "yes" or
        "no", and a record loses its empty fields.
        """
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
        """Formats a value as short text. Views, messages and packets are recognized, and shown by their names."""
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
        """Formats a packet record as its type with its details, such as "Flush (for view 2, with m1)"."""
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
        """Formats a record for a change of a view, such as "add c (group g)"."""
        who, group = change.get("who") or change.get("process"), change.get("group")
        words = [change["change"], *([self.of(who)] if who else []), *([f"(group {self.of(group)})"] if group else [])]
        return f'"{" ".join(words)}"'

    def _view(self, view: Function) -> str:
        if not view["id"]:
            return "no view"
        members = view.get("sites") or view["members"]
        return view_text({"id": view["id"], "members": [self.of(each) for each in members]}, self.names)

    def _details(self, packet: Function) -> Iterator[str]:
        """Yields phrases for the contents of a packet, such as "for view 2".

        Empty fields are left out, and so are timestamps that only a protocol can interpret.
        """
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
        """Yields phrases for the contents of a packet of the protocol SiteViews, such as its proposal or its ballot.

        Such a packet carries all views that its sender knows, but we show at most the last of them.
        """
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
