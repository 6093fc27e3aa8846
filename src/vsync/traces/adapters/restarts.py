"""Distinguishes the incarnations (*starts*) of a member that keeps its name when it restarts, as most servers do.

To the checker, a process that restarts is a new process. Suppose that c is killed in view 1, and that view 3 admits it
again. Its own log shows where it restarts, so `processes` calls it `c (start 2)` from there on. But the other logs say
only `c`, and this module decides which incarnation they mean:

- A view lists the last incarnation whose own first view has no higher number. So view 1 lists `c`, and view 3 lists `c
  (start 2)`.
- A sender is the incarnation that multicast the message, or else the one in the receiver's view. Likewise, a
  destination is the incarnation that delivered the message, or else the one in the sender's view.

This works only if view numbers keep rising across a restart, and if the names of messages do not repeat. Other logs are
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

_OWN_MESSAGES: Final = f"do not reuse the names of messages after a restart, or {OWN_NAME}"


def with_restarts(events: Iterable[Fields], processes: Processes) -> Iterator[Fields]:
    """Yields the events, with each name of a restarted process replaced by the right incarnation, such as `c (start
    2)`.

    `processes` must be the object that recorded the restarts while `events` were being read.
    """
    with spooled(events) as again:
        if restarted := processes.restarted():
            yield from map(_Restarts(restarted, again()).resolved, again())
        else:
            yield from again()


class _Restarts:
    """Works out which incarnation an event means when it names a process that has restarted.

    Args:
        restarted: For each name of a restarted process, its incarnations in order, with the line that announces each.
        events: The events of all logs.
    """

    def __init__(self, restarted: Mapping[str, Mapping[str, str]], events: Iterable[Fields]) -> None:
        self._restarted = restarted
        self._senders: dict[tuple[str, str], tuple[str, str]] = {}
        """By name and message: the incarnation that multicast the message, and the origin of the line showing that."""
        self._logged: set[tuple[str, str]] = set()
        """The keys of `_senders` that come from a multicast event, and are not inferred from a receiver's view."""
        self._receivers: dict[tuple[str, str], str] = {}
        """By name and message: the first incarnation that has delivered the message."""
        self._firsts: dict[tuple[str, str | None], list[tuple[int, str]]] = defaultdict(list)
        """By name and group: the number of each incarnation's first view, with that incarnation."""
        self._views: dict[str, dict[str | None, int]] = defaultdict(dict)
        """By process and group: the last view that `resolved` has seen. The latest group comes last."""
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
        """Replaces the names of restarted processes in `event` with their incarnations, and returns the modified event.

        The events must be passed in their original order.
        """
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
                self._note_sender(self._in_view_of_event(event, sender), event)
            event["sender"], _ = self._senders[sender, event["message"]]
        if "to" in event:
            event["to"] = [self._destination(event, name) for name in event["to"]]
        return event

    def _note_first_views(self, name: str, numbers: Mapping[str, Mapping[str | None, list[int]]]) -> None:
        """Records the number of the first view of each incarnation of the process `name`.

        Raises InputError if a later incarnation has no view, or if its first view's number is not above the views of
        the earlier incarnations.
        """
        highest: dict[str | None, int] = {}
        for process in self._restarted[name]:
            views = numbers.get(process, {})
            if process != name and not views:
                raise self._refusal(name, process, "it logs no view afterwards, so it is unknown which views list it")
            for group, own in views.items():
                if own[0] <= highest.get(group, 0):
                    raise self._refusal(
                        name, process, "the number of its first view is not above those before the restart"
                    )
                highest[group] = max(own)
                self._firsts[name, group].append((own[0], process))

    def _note_sender(self, process: str, event: Fields) -> None:
        """Records that the incarnation `process` has sent the message of `event`.

        Raises InputError if another incarnation has sent a message with the same name, because that message would seem
        to be delivered twice.
        """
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
        return self._receivers.get((name, multicast["message"])) or self._in_view_of_event(multicast, name)

    def _in_view_of_event(self, event: Fields, name: str) -> str:
        """Returns the incarnation of the process `name` that belongs to the view in which `event` happens."""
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
