"""Tells the starts of a member apart that keeps its name when it restarts, as most servers do.

To the checker, a process that starts again is a new one. Suppose that c is killed in view 1, and that view 3 admits it
again. Its own log shows where it restarts, so `processes` calls it `c (start 2)` from there on. But the other logs say
only `c`, and this module decides which start they mean:

- A view lists the last start whose own first view has no higher number. So view 1 lists `c`, and view 3 `c (start 2)`.
- A sender is the start that multicast the message, or else the one in the receiver's view. Likewise, a destination is
  the start that delivered it, or else the one in the sender's view.

That needs views whose numbers keep rising across a restart, and messages whose names do not repeat. Other logs are
refused.
"""

from bisect import bisect
from collections import defaultdict
from collections.abc import Iterable, Iterator, Mapping
from typing import Final

from vsync.errors import InputError
from vsync.traces.adapters.lines import Fields
from vsync.traces.adapters.processes import OWN_NAME, Processes, logged_name
from vsync.traces.adapters.spool import spooled

_OWN_MESSAGES: Final = f"give the messages of each start names of their own, or {OWN_NAME}"


def with_restarts(events: Iterable[Fields], processes: Processes) -> Iterator[Fields]:
    """Yields the events of all logs, with the start that each name stands for. `processes` follows those logs."""
    with spooled(events) as again:
        if restarted := processes.restarted():
            yield from map(_Restarts(restarted, again()).resolved, again())
        else:
            yield from again()


class _Restarts:
    """What the logs show of each start of the names that have restarted.

    Args:
        restarted: For each such name, the process and the origin of each start, in their order.
        events: The events of all logs.
    """

    def __init__(self, restarted: Mapping[str, Mapping[str, str]], events: Iterable[Fields]) -> None:
        self._restarted = restarted
        self._senders: dict[tuple[str, str], tuple[str, str]] = {}
        """By name and message: the start that has multicast it, and the origin of the line that shows this."""
        self._logged: set[tuple[str, str]] = set()
        """The keys of `_senders` that a multicast shows, and not only the view of a receiver."""
        self._receivers: dict[tuple[str, str], str] = {}
        """By name and message: the first start that has delivered it."""
        self._firsts: dict[tuple[str, str | None], list[tuple[int, str]]] = defaultdict(list)
        """By name and group: the number of the first view of each start, with that start."""
        self._views: dict[str, dict[str | None, int]] = defaultdict(dict)
        """By process and group: the view in which `resolved` has left it. The latest one comes last."""
        numbers: dict[str, dict[str | None, list[int]]] = defaultdict(lambda: defaultdict(list))
        for event in events:
            process, name = event["process"], logged_name(event["process"])
            if event["event"] == "install" and "id" not in event["view"]:
                name = next(iter(restarted))
                raise self._refusal(
                    name, [*restarted[name]][1], "views without numbers do not show which start they list"
                )
            if name not in restarted:
                continue
            if event["event"] == "install":
                numbers[process][event.get("group")].append(event["view"]["id"])
            elif event["event"] == "multicast" and "message" in event:
                self._note_sender(process, event)
                self._logged.add((name, event["message"]))
            elif event["event"] == "deliver" and "message" in event:
                self._receivers.setdefault((name, event["message"]), process)
        for name in restarted:
            self._note_first_views(name, numbers)

    def resolved(self, event: Fields) -> Fields:
        """Returns an event with starts in place of the names in it. The events must come in their order."""
        if event["event"] == "install":
            group, number = event.get("group"), event["view"]["id"]
            views = self._views[event["process"]]
            views.pop(group, None)
            views[group] = number
            event["view"]["members"] = [self._in_view(name, group, number) for name in event["view"]["members"]]
            if "came_with" in event:
                event["came_with"] = [self._in_view(name, group, number) for name in event["came_with"]]
        if "message" not in event:
            return event
        if (sender := event.get("sender", "")) in self._restarted:
            if (sender, event["message"]) not in self._logged:
                self._note_sender(self._known_to(event, sender), event)
            event["sender"], _ = self._senders[sender, event["message"]]
        if "to" in event:
            event["to"] = [self._destination(event, name) for name in event["to"]]
        return event

    def _note_first_views(self, name: str, numbers: Mapping[str, Mapping[str | None, list[int]]]) -> None:
        """Raises InputError unless each further start has views, all of them above those of the starts before."""
        highest: dict[str | None, int] = {}
        for process in self._restarted[name]:
            views = numbers.get(process, {})
            if process != name and not views:
                raise self._refusal(name, process, "this start logs no view, so it is unknown which views list it")
            for group, own in views.items():
                if own[0] <= highest.get(group, 0):
                    raise self._refusal(name, process, "its first view is not above those of the start before")
                highest[group] = max(own)
                self._firsts[name, group].append((own[0], process))

    def _note_sender(self, process: str, event: Fields) -> None:
        """Raises InputError if another start has sent a message of that name. It would seem to be delivered twice."""
        name, message = logged_name(process), event["message"]
        earlier, origin = self._senders.setdefault((name, message), (process, event["origin"]))
        if earlier != process:
            raise InputError(
                f"{event['origin']}: {message!r:.60} is also the name of a message of another start of {name}, at "
                f"{origin}: {_OWN_MESSAGES}"
            )

    def _destination(self, multicast: Fields, name: str) -> str:
        if name not in self._restarted:
            return name
        return self._receivers.get((name, multicast["message"])) or self._known_to(multicast, name)

    def _known_to(self, event: Fields, name: str) -> str:
        """Returns the start of a name in the view in which this event happens."""
        views = self._views[event["process"]]
        for group in (event.get("group"), *reversed(views)):
            if group in views and (name, group) in self._firsts:
                return self._in_view(name, group, views[group])
        raise InputError(
            f"{event['origin']}: {name} restarts, and no view of {event['process']} shows which start this line "
            f"means: {OWN_NAME}"
        )

    def _in_view(self, name: str, group: str | None, number: int) -> str:
        firsts = self._firsts.get((name, group), [])
        count = bisect(firsts, number, key=lambda first: first[0])
        return firsts[count - 1][1] if count else name

    def _refusal(self, name: str, process: str, why: str) -> InputError:
        return InputError(
            f"{self._restarted[name][process]}: {name} starts again, but {why}: {OWN_NAME}, or end the logs before "
            "that time"
        )
