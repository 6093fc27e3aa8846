"""Writes the steps of StateTransfer for TraceStateTransfer, which checks each group separately.

The field ``group`` of a step names its group. A process that joins a group again counts as a new one, identified by the
view in which it joins. The earlier one may still take steps, because its site still sends the states that it saved.
When a process crashes alone, its site acts for it; the crash of a site is a step of all its members.

Version 0.1.0 recorded steps of another protocol, in which a joiner resumed an interrupted transfer from another donor.
They have no variable ``sources``, and are not checked.

Spec: TraceStateTransfer.
"""

from __future__ import annotations

from bisect import bisect_right
from collections.abc import Iterable, Mapping, Sequence
from typing import Any, Final

from vsync.errors import InputError
from vsync.modelcheck.validation.recorded.numbering import SiteNames
from vsync.modelcheck.validation.recorded.packed import Packed
from vsync.modelcheck.validation.recorded.writing import (
    Line,
    Steps,
    Writer,
    actions,
    function_of,
    quoted,
    record,
    set_of,
    truth,
    what_is_wrong,
)

_ACTIONS: Final = (
    "HearUpdate", "HearView", "HearEnd", "HearFailure", "Ask", "ReceiveAsk", "SendBlock", "ReceiveBlock",
    "ReceiveAcknowledgement", "Complete", "Found", "ReceiveDone", "Break", "Decline", "ReceiveDeclined", "Forfeit",
)  # fmt: skip


def _transfer_steps(trace: Sequence[Line]) -> list[Steps]:
    """Translates the steps of StateTransfer in `trace` into TLA+, and returns a separate part for each group."""
    groups: dict[str, list[tuple[int, Line]]] = {}
    for number, line in actions(trace, ("StateTransfer",), "process"):
        if not isinstance(line.get("group"), str):
            raise InputError(f"line {number} is a step of StateTransfer without a `group`: add it")
        groups.setdefault(line["group"], []).append((number, line))
        if _is_of_earlier_protocol(line):
            return []
    if not groups:
        return []
    crashes = [(number, line) for number, line in enumerate(trace, start=2) if line.get("event") == "crash"]
    return [_Group(sorted([*taken, *crashes], key=lambda step: step[0])).steps() for taken in groups.values()]


def _is_of_earlier_protocol(line: Line) -> bool:
    variables = line.get("variables")
    return isinstance(variables, Mapping) and "donor" in variables and "sources" not in variables


class _Group:
    """Translates the state transfer steps of one group into TLA+.

    Each membership of a process gets its own number in TLC, so a process that joins again has a new number. ``views``
    has the members of each view, and ``since`` the views in which they joined. ``heard`` counts the updates that each
    member has delivered in each of its views.
    """

    def __init__(self, lines: list[tuple[int, Line]]) -> None:
        self.lines = lines
        self.names = SiteNames()
        self.views: dict[int, list[str]] = {}
        self.order: list[int] = []  # the numbers of the views, ascending
        self.since: dict[int, dict[str, int]] = {}  # for each view, when its members joined
        self.heard: dict[str, dict[int, int]] = {}
        self.now: dict[str, str] = {}  # for each member, its number
        self.left: dict[str, list[str]] = {}  # for each process, its numbers as a former member that owes a state
        self.joined: dict[str, int] = {}  # for each number, the view in which it joined
        self.stopped: set[str] = set()  # the processes that have crashed
        self.down: list[str] = []  # the sites that have crashed
        self.before: dict[str, Mapping[str, Any]] = {}  # the last variables of each number
        self.bulk: set[tuple[str, int]] = set()  # the joiners that have used a bulk channel
        self.totals: dict[tuple[str, int], int] = {}

    def steps(self) -> Steps:
        """Return all state transfer steps of the group in TLA+.

        This takes two passes, because the number of updates in each view is known only after the last step.
        """
        self._number_views()
        steps: Packed[tuple[int, dict[str, Any]]] = Packed()
        for number, line in self.lines:
            try:
                steps.extend((number, fields) for fields in self._step(line))
            except (AttributeError, KeyError, TypeError, ValueError, IndexError) as error:
                raise InputError(
                    f"line {number} is not a valid step of a member of a group: {what_is_wrong(error)}"
                ) from error
        updates = self._updates()
        written: Packed[tuple[int, str]] = Packed()
        for number, fields in steps:
            if "after" in fields:
                fields["updates"] = updates.get(fields.pop("after"), 0)
            written.append((number, record(fields)))
        founders = [self._who(q, 1) for q in self.views.get(1, ())]
        homes = ", ".join(quoted(".".join(name.split(".")[:2])) for name in self.names.numbers)
        prologue = f"founders |-> {set_of(founders)}, homes |-> <<{homes}>>"
        return Steps(prologue=prologue, names=self.names.numbers, initial=[*map(int, founders)], steps=written)

    # -- Views and events -----------------------------------------------------------------------

    def _number_views(self) -> None:
        """Collect the views, and find out when their members joined."""
        for number, line in self.lines:
            try:
                if line.get("action") in ("StateTransfer!HearView", "StateTransfer!HearEnd"):
                    view = line["arguments"]["view"]
                    self.views.setdefault(int(view["id"]), [str(member) for member in view["members"]])
            except (KeyError, TypeError, ValueError) as error:
                raise InputError(f"line {number} has no valid view: {what_is_wrong(error)}") from error
        since: dict[str, int] = {}
        self.order = sorted(self.views)
        for k in self.order:
            since = {q: since.get(q, k) for q in self.views[k]}
            self.since[k] = since

    def _view(self, k: int) -> str:
        """Return the TLA+ record for the event in which a member gets view ``k``."""
        members = ", ".join(self._who(q, k) for q in self.views[k])
        return f"[view |-> [id |-> {k}, members |-> <<{members}>>], update |-> 0]"

    def _next_views(self, who: str) -> dict[str, Any]:
        """Return the TLA+ fields that say which view the member ``who`` should get next.

        The field ``after`` is the number of the member's current view, and ``views`` has the view that follows. For a
        joiner, ``after`` is 0, and ``views`` has the joiner's first view and the view before that.
        """
        if who in self.heard:
            after = next(reversed(self.heard[who]))
            place = bisect_right(self.order, after)
            views = self.order[place : place + 1]
        else:
            after, place = 0, bisect_right(self.order, self.joined[who])
            views = self.order[max(0, place - 2) : place]
        return {"views": f"<<{', '.join(map(self._view, views))}>>", "after": after}

    def _updates(self) -> dict[int, int]:
        """Return, for each view, how many updates a member must deliver in that view if it survives into the next."""
        updates: dict[int, int] = {}
        for views in self.heard.values():
            for k in sorted(views)[:-1]:
                updates[k] = max(updates.get(k, 0), views[k])
        return updates

    # -- Steps ----------------------------------------------------------------------------------

    def _who(self, process: str, view: int) -> str:
        """Return the number that stands in TLC for ``process`` as a member of the view with the id ``view``."""
        return str(self.names(f"{process} since {self.since[view][process]}"))

    def _joiner(self, process: str, k: int) -> str:
        """Return the number that stands in TLC for the membership that ``process`` began in view ``k``."""
        return str(self.names(f"{process} since {k}"))

    def _step(self, line: Line) -> list[dict[str, Any]]:
        """Translate one recorded line into TLA+ steps, usually a single one. Each step is a dict of record fields."""
        p = str(line["process"])
        if "event" in line:
            return self._crash(p)
        module, _, action = str(line["action"]).partition("!")
        if action not in _ACTIONS:
            raise ValueError(f"{module}!{action}")
        arguments, variables = line["arguments"], line["variables"]
        if action == "HearView" and p not in self.now:
            k = int(arguments["view"]["id"])
            self.now[p] = self._who(p, k)
            self.joined[self.now[p]] = self.since[k][p]
        who = self._acting(p, action, arguments)
        before = self.before.get(who, {"pending": [], "asked": {}})
        fields: dict[str, Any] = {"action": f'"{line["action"]}"', "p": who, "stopped": truth(p in self.stopped)}
        fields |= self._arguments(action, who, arguments, before)
        shown = {"shown": "TRUE"} | self._variables(who, variables)
        if "recipients" in line:
            shown |= {"recipients": set_of(map(quoted, line["recipients"])), "down": set_of(map(quoted, self.down))}
        snapshots = (int(k) for k in variables["snapshots"])
        fields["totals"] = function_of({k: self.totals[who, k] for k in snapshots if (who, k) in self.totals})
        self.before[who] = variables
        if action == "SendBlock":
            return self._sent(fields, shown, arguments, before, variables)
        if action == "ReceiveBlock" and (who, int(arguments["block"][0])) in self.bulk:
            return [fields | {"action": '"overtake"', "shown": "FALSE"}, fields | shown]
        if action == "HearUpdate":
            self.heard[who][next(reversed(self.heard[who]))] += 1
        if action in ("HearView", "HearEnd"):
            fields |= self._next_views(who)
            if who in self.left.get(p, ()):
                fields["after"] = 0  # a former member hears only of views, and there are no updates in a view 0
            self.heard.setdefault(who, {})[int(arguments["view"]["id"])] = 0
        if action == "HearEnd" and self.now.get(p) == who:
            self.left.setdefault(p, []).append(self.now.pop(p))
        if who in self.left.get(p, ()) and not any(variables[name] for name in ("pending", "asked", "snapshots")):
            self.left[p].remove(who)
        return [fields | shown]

    def _crash(self, p: str) -> list[dict[str, Any]]:
        """Handle the crash of ``p``, which is a process or a site, and return the resulting TLA+ steps.

        The crash of a site gives one step for each member there. The crash of a single process is only noted, because
        its site continues to act for it.
        """
        if p.count(".") != 1:
            self.stopped.add(p)
            return []
        self.down.append(p)
        here = [who for q, who in self.now.items() if q.startswith(f"{p}.")]
        here += [who for q, numbers in self.left.items() if q.startswith(f"{p}.") for who in numbers]
        return [{"action": '"crash"', "p": who, "totals": "<<>>", "shown": "FALSE"} for who in here]

    def _acting(self, p: str, action: str, arguments: Mapping[str, Any]) -> str:
        """Return the number of the membership in which the process ``p`` takes a step.

        That is normally its current membership. But a process that has left may still owe its state to a joiner, and
        takes the steps of that transfer under its former number.
        """
        for who in self.left.get(p, ()):
            before = self.before[who]
            match action:
                case "HearEnd":
                    acts = int(arguments["view"]["id"]) not in self.heard[who] and bool(before["pending"])
                case "ReceiveAsk":
                    acts = [int(arguments["k"]), arguments["q"]] in before["pending"]
                case "SendBlock" | "Decline":
                    acts = arguments["j"] in before["asked"]
                case "ReceiveDone" | "ReceiveAcknowledgement":
                    acts = any(joiner == arguments["q"] for _, joiner in before["pending"])
                case "Forfeit":
                    acts = str(arguments["k"]) in before["snapshots"]
                case _:
                    acts = False
            if acts:
                return who
        return self.now[p]

    def _sent(
        self,
        fields: dict[str, Any],
        shown: dict[str, Any],
        arguments: Mapping[str, Any],
        before: Mapping[str, Any],
        variables: Mapping[str, Any],
    ) -> list[dict[str, Any]]:
        """Translate a recorded SendBlock into one TLA+ step for each block of the state that it has sent.

        Over a bulk channel, one recorded step can send many blocks. Only the last TLA+ step has the recorded variables.
        """
        joiner = str(arguments["j"])
        if int(arguments["window"]) > 0:
            return [fields | shown]
        k, next, sent = before["asked"][joiner]
        self.bulk.add((self._joiner(joiner, k), int(k)))
        blocks = int(variables["asked"][joiner][2]) - max(int(next), int(sent))
        return [fields | {"shown": "FALSE"}] * (blocks - 1) + [fields | shown]

    def _arguments(
        self, action: str, who: str, arguments: Mapping[str, Any], before: Mapping[str, Any]
    ) -> dict[str, Any]:
        """Translate the recorded arguments of a step into the TLA+ fields that the Trace module expects."""
        match action:
            case "HearView" | "HearEnd":
                k = int(arguments["view"]["id"])
                members = ", ".join(self._member(q, k) for q in arguments["view"]["members"])
                newcomers = set_of(self._member(q, k) for q in arguments.get("newcomers", ()))
                return {"view": f"[id |-> {k}, members |-> <<{members}>>]", "newcomers": newcomers}
            case "HearFailure" | "ReceiveDeclined":
                return {"q": self._member(arguments["q"], self.joined[who])}
            case "Forfeit":
                return {"k": int(arguments["k"])}
            case "Decline":
                return {"q": self._known_joiner(arguments["j"], before)}
            case "ReceiveAsk":
                k = int(arguments["k"])
                return {"q": self._joiner(arguments["q"], k), "k": k, "number": int(arguments["next"])}
            case "SendBlock":
                return {"q": self._known_joiner(arguments["j"], before), "window": int(arguments["window"])}
            case "ReceiveBlock":
                k, number, of, origin = (int(each) for each in arguments["block"])
                return {"block": f"<<{k}, {number}, {of}, {origin}>>"}
            case "ReceiveAcknowledgement":
                return {"q": self._known_joiner(arguments["q"], before), "number": int(arguments["next"])}
            case "ReceiveDone":
                return {"q": self._known_joiner(arguments["q"], before)}
            case "Break":
                return {"kept": truth(arguments["kept"])}
            case _:
                return {}

    def _member(self, process: str, k: int) -> str:
        """Return the number that stands in TLC for ``process`` as a member of view ``k``.

        A process that is not in that view counts as joining in it.
        """
        return self._joiner(process, self.since[k].get(process, k))

    def _known_joiner(self, q: str, before: Mapping[str, Any]) -> str:
        """Return the number that stands in TLC for the joiner ``q``.

        The joiner is looked up in ``before``, which has the donor's variables before a step. Raises ValueError if the
        donor knows no such joiner.
        """
        if q in before["asked"]:
            return self._joiner(q, before["asked"][q][0])
        for k, joiner in before["pending"]:
            if joiner == q:
                return self._joiner(q, k)
        raise ValueError(f"{q}, who is no joiner here")

    def _variables(self, who: str, variables: Mapping[str, Any]) -> dict[str, Any]:
        """Return the TLA+ fields for the recorded variables of the member ``who`` after a step."""
        snapshots = {int(k): count for k, count in variables["snapshots"].items()}
        origin = int(variables["origin"])
        cuts = {k: int(count) for k, count in snapshots.items() if count is not None}
        for k, count in cuts.items():
            self.totals.setdefault((who, k), count)
        joined, donor = self.joined[who], variables["donor"]
        asked = (
            record({"joiner": self._joiner(j, k), "view": int(k), "next": int(next), "sent": int(sent)})
            for j, (k, next, sent) in variables["asked"].items()
        )
        return {
            "complete": truth(variables["complete"]),
            "origin": origin,
            "buffered": f"<<{', '.join(str(x) if isinstance(x, int) else '0' for x in variables['buffered'])}>>",
            "blocks": int(variables["blocks"]),
            "total": int(variables["total"]),
            "donor": "0" if donor is None else self._member(donor, joined),
            "sources": f"<<{', '.join(self._member(elder, joined) for elder in variables['sources'])}>>",
            "snapshots": set_of(map(str, snapshots)),
            "cuts": _pairs(cuts.items()),
            "pending": set_of(f"<<{int(k)}, {self._joiner(j, k)}>>" for k, j in variables["pending"]),
            "asked": set_of(asked),
        }


def _pairs(pairs: Iterable[tuple[int, int]]) -> str:
    return set_of(f"<<{first}, {second}>>" for first, second in pairs)


TRACE_STATE_TRANSFER: Final = Writer(module="TraceStateTransfer", steps=_transfer_steps, constants={}, ended="Ended")
