"""Writes the steps of links for TraceLink, which checks each pair of sites separately.

A datagram is identified by its contents. A datagram that never arrives is lost right after it is sent, and one that
arrives several times is repeated. So the network of the specification holds exactly the datagrams that will arrive.

Spec: TraceLink.
"""

from __future__ import annotations

import json
from collections import Counter
from collections.abc import Mapping, Sequence
from typing import Any, Final

from vsync.errors import InputError
from vsync.modelcheck.validation.recorded.numbering import Names
from vsync.modelcheck.validation.recorded.writing import (
    Line,
    Steps,
    Writer,
    actions,
    record,
    set_of,
    truth,
    what_is_wrong,
)
from vsync.protocols.link import QUEUE_MAX, WINDOW
from vsync.types import Address

_SENDING: Final = ("Link!Transmit", "Link!Retransmit", "Link!Acknowledge", "Link!Greet")
_OF_ENDS: Final = ("Link!Accept", *_SENDING, "Link!Receive", "Link!Assemble")
_OF_PEERS: Final = ("Link!Meet", "Link!Forget", "Link!Discard")
_NEW_END: Final[Mapping[str, Any]] = {
    "sender": {"queue": [], "acknowledged": 0, "sent": 0},
    "receiver": {"taken": 0, "early": [], "partial": [], "owing": False},
}
Numbered = tuple[int, Line]
#: The start or the crash of a site: the line, the site with its incarnation, and "begin" or "crash".
End = tuple[int, Address, str]


def _link_steps(trace: Sequence[Line]) -> list[Steps]:
    """Translates the steps of links in `trace` into TLA+, and returns a separate part for each pair of sites."""
    pairs: dict[tuple[int, int], list[Numbered]] = {}
    for number, line in actions(trace, ("Link",), "site"):
        try:
            arguments = line["arguments"]
            other = Address.parse(arguments["q"]).site if "q" in arguments else int(arguments["s"])
            one, two = sorted((Address.parse(line["site"]).site, other))
        except (KeyError, TypeError, ValueError) as error:
            raise _unreadable(number, error) from error
        pairs.setdefault((one, two), []).append((number, line))
    ends = _begun_and_crashed(trace) if pairs else []
    return [_Pair(sites, lines, ends).steps() for sites, lines in pairs.items()]


def _begun_and_crashed(trace: Sequence[Line]) -> list[End]:
    """Returns each start and each crash of a site in a simulated trace, with its line number.

    Raises InputError if the trace has none, as when it lacks the move that starts the first sites.
    """
    ends: list[End] = []
    running: set[str] = set()
    for number, line in enumerate(trace, start=2):
        if line.get("move") in ("found", "start_founder", "start_site"):
            begun = line["sites"] if line["move"] == "found" else [line["site"]]
            running.update(begun)
            ends += [(number, Address.parse(site), "begin") for site in begun]
        elif line.get("event") == "crash" and line["process"] in running:
            ends.append((number, Address.parse(line["process"]), "crash"))
    if not ends:
        raise InputError("the steps of links can be checked only if the trace has its move `found`")
    return ends


def _unreadable(number: int, error: Exception) -> InputError:
    return InputError(f"line {number} is not a valid step of a link: {what_is_wrong(error)}")


class _Pair:
    """Translates the steps of the links between two nodes into TLA+.

    An *end* of a link is one incarnation of one of the two nodes.
    """

    def __init__(self, sites: tuple[int, int], lines: list[Numbered], ends: list[End]) -> None:
        self.sites = sites
        self.lines = lines
        self.begun_and_crashed = [end for end in ends if end[1].site in sites]
        self.parts = Names()
        self.incarnations = 1 + max((site.incarnation for _, site, _ in self.begun_and_crashed), default=0)
        self.before: dict[tuple[str, str], Mapping[str, Any]] = {}  # the last variables of each end

    def steps(self) -> Steps:
        """Return all steps of the pair in TLA+.

        If a datagram is lost or duplicated, a step for that is added right after the step that sends the datagram.
        """
        steps = [
            (number, record({"action": f'"{what}"', "shown": '""', "p": self._end(site)}))
            for number, site, what in self.begun_and_crashed
        ]
        received = self._received()
        for number, line in self.lines:
            try:
                steps.append((number, record(self._step(line))))
            except (AttributeError, KeyError, TypeError, ValueError, IndexError) as error:
                raise _unreadable(number, error) from error
            if line["action"] in _SENDING:
                fate = ["lose"] if not received[number] else ["repeat"] * (received[number] - 1)
                ends = {"p": self._end(line["site"]), "q": self._end(line["arguments"]["q"])}
                steps += [(number, record({"action": f'"{what}"', "shown": '""'} | ends)) for what in fate]
        steps.sort(key=lambda step: step[0])
        sites = {
            (place, incarnation): f"{site}.{incarnation}"
            for place, site in enumerate(self.sites, start=1)
            for incarnation in range(1, self.incarnations + 1)
        }
        return Steps(
            prologue="sites |-> 2",
            processes=2,
            incarnations=self.incarnations,
            steps=steps,
            ends=sites,
            notation=f"An end p is a site p[1] with an incarnation p[2]. TLC numbers the sites {self.sites[0]} and "
            f"{self.sites[1]} as 1 and 2.",
        )

    def _received(self) -> Counter[int]:
        """Return how often each datagram arrives, by the number of the line that sends the datagram."""
        sent: dict[str, int] = {}
        received: Counter[int] = Counter()
        for number, line in self.lines:
            try:
                if line["action"] in _SENDING:
                    sent[_datagram(line)] = number
                elif "packet" in line["arguments"]:
                    received[sent.get(json.dumps(line["arguments"]["packet"], sort_keys=True), 0)] += 1
            except (AttributeError, KeyError, TypeError, ValueError) as error:
                raise _unreadable(number, error) from error
        return received

    # -- Steps ----------------------------------------------------------------------------------

    def _step(self, line: Line) -> dict[str, Any]:
        """Return the TLA+ fields for one recorded step of a link.

        The fields have the step's action, its arguments and the resulting variables.
        """
        action, arguments, variables = line["action"], line["arguments"], line["variables"]
        fields: dict[str, Any] = {"action": f'"{action}"', "p": self._end(line["site"])}
        if "q" in arguments:
            fields["q"] = self._end(arguments["q"])
        if "n" in arguments:
            fields["n"] = int(arguments["n"])
        if "m" in arguments:
            fields["m"] = f"<<{', '.join(str(self.parts(fragment['part'])) for fragment in arguments['m'])}>>"
        if "packet" in arguments:
            fields["packet"] = self._packet(arguments["packet"])
        if action in _OF_PEERS:
            return fields | self._peers(Address.parse(line["site"]), variables)
        if action not in _OF_ENDS:
            raise ValueError(action)
        before = self.before.get((line["site"], arguments["q"]), _NEW_END)
        self.before[line["site"], arguments["q"]] = variables
        return fields | {"shown": '"end"', "now": self._now(before, variables)}

    def _peers(self, who: Address, variables: Mapping[str, Any]) -> dict[str, Any]:
        """Return the TLA+ fields for what the site ``who`` knows about the incarnations of the pair's other node."""
        other = self.sites[1 - self.sites.index(who.site)]
        linked = [Address.parse(q) for q in variables["linked"]]
        return {
            "shown": '"peers"',
            "s": self.sites.index(other) + 1,
            "linked": set_of(self._end(q) for q in linked if q.site == other),
            "oldest": int(variables["oldest"].get(str(other), 1)),
        }

    def _now(self, before: Mapping[str, Any], variables: Mapping[str, Any]) -> str:
        """Return a TLA+ record with the variables that a step has changed at one end of a link.

        ``before`` and ``variables`` have the values before and after the step.
        """
        was = {**before["sender"], **before["receiver"]}
        now = {**variables["sender"], **variables["receiver"]}
        changed = {name: self._variable(name, now[name], was[name]) for name in was if now[name] != was[name]}
        return record(changed) if changed else "[x \\in {} |-> 0]"

    def _variable(self, name: str, value: Any, before: Any) -> Any:
        match name:
            case "queue":
                gone = next(n for n in range(len(before) + 1) if before[n:] == value[: len(before) - n])
                return f"<<{gone}, {self._fragments(value[len(before) - gone :])}>>"
            case "early":
                return set_of(f"<<{int(number)}, {self._fragment(fragment)}>>" for number, fragment in value)
            case "partial":
                return f"<<{', '.join(str(self.parts(part)) for part in value)}>>"
            case "owing":
                return truth(value)
            case _:
                return int(value)

    # -- Values ---------------------------------------------------------------------------------

    def _end(self, end: str | Address) -> str:
        """Return an endpoint of a link as a TLA+ pair of its node and its incarnation.

        The pair's two nodes are 1 and 2, and any other node is 0. All incarnations that never started share one number.
        """
        address = end if isinstance(end, Address) else Address.parse(end)
        site = self.sites.index(address.site) + 1 if address.site in self.sites else 0
        return f"<<{site}, {min(address.incarnation, self.incarnations)}>>"

    def _packet(self, packet: Mapping[str, Any]) -> str:
        ends = {"source": self._end(packet["source"]), "to": self._end(packet["to"])}
        numbers = {"number": int(packet["number"]), "acknowledgement": int(packet["acknowledgement"])}
        return record(ends | numbers | {"fragments": self._fragments(packet["fragments"])})

    def _fragments(self, fragments: Sequence[Mapping[str, Any]]) -> str:
        return f"<<{', '.join(map(self._fragment, fragments))}>>"

    def _fragment(self, fragment: Mapping[str, Any]) -> str:
        return record({"part": self.parts(fragment["part"]), "last": truth(fragment["last"])})


def _datagram(line: Line) -> str:
    """Reconstructs the datagram that the step in `line` sends, as JSON in the form in which its receiver records it."""
    sender, receiver = line["variables"]["sender"], line["variables"]["receiver"]
    number = {"Link!Transmit": sender["sent"], "Link!Retransmit": line["arguments"].get("n")}.get(line["action"], 0)
    place = number - sender["acknowledged"] - 1
    packet = {
        "source": line["site"],
        "to": line["arguments"]["q"],
        "number": number,
        "fragments": sender["queue"][place : place + 1] if number else [],
        "acknowledgement": receiver["taken"],
    }
    return json.dumps(packet, sort_keys=True)


TRACE_LINK: Final = Writer(
    module="TraceLink",
    steps=_link_steps,
    constants={"Site": "RecordedProcesses", "Incarnations": "IncarnationsRecorded"},
    values={"Guarantee": "lossy", "Window": WINDOW, "QueueMax": QUEUE_MAX},
    replaced={"Address": "AddressHere"},
    view="Position",
    shortened=dict.fromkeys(("accepted", "delivered"), "Quiet(Address)"),
)
