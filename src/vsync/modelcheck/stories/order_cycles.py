"""Explains each link of a cycle in the order of a run's messages: why one message comes before another.

Either the first message is a cause of the second, or some process has delivered it first. Several processes may have
done so. We name a process that survives, if there is one, because a guarantee may not bind an excluded process.

Spec: `Causes`, `First` and `Survives` of Service.
"""

from collections import defaultdict
from collections.abc import Mapping, Sequence
from typing import Any

from vsync.check.narration import Names
from vsync.modelcheck.tla.behaviours import named
from vsync.modelcheck.tla.changes import is_view
from vsync.modelcheck.tla.values import Function


class Deliveries:
    """An index of who has multicast and delivered which message in a run, and in which step.

    `events` has the events of each step, in order. `names` has the short names of messages, and `last` is the final
    state.
    """

    def __init__(self, events: Sequence[Sequence[Mapping[str, Any]]], names: Names, last: Mapping[str, Any]) -> None:
        self._multicast: dict[str, tuple[str, int]] = {}
        self._causes: dict[str, set[str]] = defaultdict(set)
        self._destinations: dict[str, Sequence[str]] = {}
        self._delivered: dict[str, dict[str, int]] = defaultdict(dict)  # by process, in the order of its deliveries
        self._installed_at: dict[str, int] = defaultdict(int)  # the step in which each process has last installed
        self._members = _last_members(last)
        past: dict[str, set[str]] = defaultdict(set)
        view: dict[str, Sequence[str]] = {}
        for step, event in ((step, event) for step, of_step in enumerate(events, 1) for event in of_step):
            process = event["process"]
            message = names.of(event["message"]) if "message" in event else ""
            if event["event"] == "install":
                view[process] = event["view"]["members"]
                self._installed_at[process] = step
            elif event["event"] == "multicast":
                self._multicast[message] = (process, step)
                self._causes[message] = set(past[process])
                self._destinations[message] = event.get("to") or view.get(process, ())
                past[process].add(message)
            elif event["event"] == "deliver":
                self._delivered[process].setdefault(message, step)
                past[process] |= {message, *self._causes[message]}

    def reason(self, first: str, second: str) -> str:
        """Returns a sentence on why the message `first` comes before `second`; empty if the events do not show it."""
        if first in self._causes[second]:
            return self._as_cause(first, second)
        witnesses = [process for process in self._delivered if self._delivers_first(process, first, second)]
        if not witnesses:
            return ""
        process = max(witnesses, key=lambda each: (self._survives(each, first), second in self._delivered[each]))
        steps = self._delivered[process]
        if second in steps:
            return f"{process} delivers {first} in step {steps[first]}, before {second} in step {steps[second]}."
        return f"{process} delivers {first} in step {steps[first]}, and has not delivered {second}."

    def _as_cause(self, first: str, second: str) -> str:
        sender, step = self._multicast[second]
        delivered = self._delivered[sender]
        if self._multicast.get(first, ("", 0))[0] == sender:
            earlier = f"has multicast {first} in step {self._multicast[first][1]}"
        elif delivered.get(first, step + 1) <= step:
            earlier = f"has delivered {first} in step {delivered[first]}"
        elif link := next((each for each in delivered if first in self._causes[each]), None):
            earlier = f"has delivered {link}, of which {first} is a cause, in step {delivered[link]}"
        else:  # a wrong protocol has given two messages the same identifier
            return ""
        return f"{sender} multicasts {second} in step {step}, after it {earlier}."

    def _delivers_first(self, process: str, first: str, second: str) -> bool:
        order = list(self._delivered[process])
        if second in order:
            return first in order[: order.index(second)]
        return first in order and process in self._destinations.get(second, ())

    def _survives(self, process: str, message: str) -> bool:
        return process in self._members or self._installed_at[process] > self._delivered[process][message]


def _last_members(state: Mapping[str, Any]) -> set[str]:
    """Returns the members of the last agreed view; none if the model has no variable `views`."""
    views = state.get("views")
    last = views[-1] if isinstance(views, tuple) and views else None
    return set(map(named, last["members"])) if isinstance(last, Function) and is_view(last) else set()
