"""Gives the report of a rejection the names that a replay of the same trace shows, such as n2 and m1.

The multicast protocols number the messages of a site separately from the messages of its processes. For example, the
site's message `2.1:21` may carry the process's message `2.1.1:7`. A replay never shows the site's number, so such a
message is named after the message that it carries.

Spec: any.
"""

from __future__ import annotations

import re
from collections import defaultdict
from collections.abc import Iterable, Mapping, Sequence
from typing import Final

import attrs

from vsync.check.narration.names import Names, node_name
from vsync.check.show.naming import OF_NODES, MessageNames, given_names, names_in
from vsync.check.show.parts.outline import Outline
from vsync.modelcheck.validation.recorded.writing import Line
from vsync.traces.format import Moved, Stepped, TraceReader
from vsync.traces.record import Record

_ADDRESS: Final = r"g?[1-9]\d*\.\d+(?:\.\d+)?(?::\d+(?:\+\d+)?)?"  # no node has the number 0, but releases do
_OF_A_SITE: Final = re.compile(r"(\d+\.\d+):(\d+)")
_OF_A_PROCESS: Final = re.compile(r"\d+\.\d+\.\d+:\d+")


@attrs.frozen
class RunNames:
    """Replaces the addresses of one run, such as `2.1`, by the readable names that a replay shows, such as n2.

    Attributes:
        names: The names of the run's sites, processes, groups and messages.
        stands_for: Aliases that are resolved first. A site's message maps to the process's message that it carries. One
            run of a node maps to its site, and a node's network address maps to the node's name.
    """

    names: Names
    stands_for: Mapping[str, str]

    @classmethod
    def of_lines(cls, trace: Iterable[Line]) -> RunNames:
        """Returns the readable names that can be derived from the lines of a trace alone.

        `with_header` adds the names that need the trace's header.
        """
        names, stands_for = Names(), {}
        messages = MessageNames(names)
        for line in trace:
            match line:
                case {"event": "multicast", "message": str(message), "payload": text}:
                    messages.learn(message, text)
                case {"action": "Groups!Create", "arguments": {"g": str(group), "name": str(name)}}:
                    names.known[group] = name
                case {"site": str(site), "arguments": {"n": int(n), "payload": str(carried)}}:
                    if _OF_A_PROCESS.fullmatch(carried):
                        stands_for[f"{site}:{n}"] = carried
                case {"node": str(node), "site": str(site), "start": start} if not site.startswith("0."):
                    stands_for[f"{node} {start}"] = site
                    stands_for[node] = node_name(site.partition(".")[0])
        return cls(names, stands_for)

    def with_header(self, reader: TraceReader) -> RunNames:
        """Returns a copy that uses the names which a replay of the trace in `reader` would show.

        For a simulated run, these are the names that its scenario has given. For real nodes, they are n1, m1, g1 and so
        on.
        """
        if not reader.header.source.startswith(OF_NODES):
            return attrs.evolve(self, names=Names(given_names(reader.header) | self.names.known))
        events = (reader.event(number, fields) for number, fields in reader.objects() if "event" in fields)
        record = Record(each for each in events if each and not isinstance(each, Stepped | Moved))
        return attrs.evolve(self, names=names_in(reader.header, Outline.of_record(record)))

    def substituted(self, texts: Sequence[str]) -> list[str]:
        """Returns `texts` with each address replaced by its readable name.

        If two addresses in the texts have the same name, each name is followed by its address in parentheses.
        """
        nodes = sorted((each for each in self.stands_for if not _OF_A_SITE.fullmatch(each)), key=len, reverse=True)
        pattern = re.compile(rf"(?<![\w/])(?<!\d\.)(?:{'|'.join([*map(re.escape, nodes), _ADDRESS])})(?!\w|\.\d)")
        namesakes: dict[tuple[str, int], set[str]] = defaultdict(set)  # a site may have the name of its process
        for found in pattern.findall("\n".join(texts)):
            address = self.stands_for.get(found, found)
            namesakes[self._name(address), address.count(".")].add(address)

        def name(found: re.Match[str]) -> str:
            address = self.stands_for.get(found[0], found[0])
            own = self._name(address)
            return f"{own} ({address})" if len(namesakes[own, address.count(".")]) > 1 else own

        return [pattern.sub(name, text) for text in texts]

    def _name(self, address: str) -> str:
        if own := _OF_A_SITE.fullmatch(address):  # a request to join, for example, which no process has sent
            return f"{self.names.of(own[1])}:{own[2]}"
        return self.names.of(address)
