"""Merges the events of all processes into one causal order.

In a trace, only the order of each process's own events has a meaning; the logs may even be concatenated process by
process. The merged sequence keeps the order of each process and puts each multicast before its deliveries. Otherwise it
follows the file. Both checkers read this sequence, so they agree on the first event that breaks a guarantee.

The merger works on a stream. A delivery or a `safe` event waits until the multicast of its message has come, and later
events of the same process wait behind it. In a trace that is already in causal order, no event waits.

At the end of the input, some events may still wait, either for a multicast that is missing or for each other. One of
them is then released, and merging continues. The preferred event is one about a message that nobody multicasts, the
next choice is a `safe` event, and the last resort is a delivery that waits in a cycle. As a result, a correct delivery
that only waits behind such an event does not break Delivery Integrity. The choice does not depend on the order of the
logs.

Spec: VSProperties, "there is no order between the histories of two processes but the one that their messages make".
Paper: 2.4; Lamport, Time, Clocks, and the Ordering of Events, 1978.
"""

from collections import defaultdict, deque
from collections.abc import Iterable, Iterator
from heapq import heappop, heappush

from vsync.traces.format import Delivered, Event, Moved, Multicasted, ServiceEvent, Stepped, ToldSafe, Unsent
from vsync.traces.groups import MessageKey, key_of


def merge(events: Iterable[Event]) -> Iterator[ServiceEvent]:
    """Yields the service events among `events` in causal order; other events are left out."""
    merger = _Merger()
    for event in events:
        if not isinstance(event, (Stepped, Moved)):
            yield from merger.feed(event)
    yield from merger.finish()


class _Merger:
    """Sorts a stream of events into causal order, by buffering each event until its message's multicast has come."""

    def __init__(self) -> None:
        self._multicast: set[MessageKey] = set()
        self._queues: dict[str, deque[ServiceEvent]] = {}
        self._waiting: defaultdict[tuple[str, str], list[str]] = defaultdict(list)
        self._ready: list[tuple[int, str]] = []

    def feed(self, event: ServiceEvent) -> Iterator[ServiceEvent]:
        """Accepts the next event of the input, and yields all events that can now be output in causal order."""
        queue = self._queues.get(event.process)
        if queue is not None:
            queue.append(event)
        elif self._lacks_cause(event):
            self._queues[event.process] = deque([event])
            self._await_cause(event)
        else:
            yield self._released(event)
            yield from self._drain()

    def finish(self) -> Iterator[ServiceEvent]:
        """Yields the events that are still waiting at the end of the input."""
        senders = self._senders()
        while self._queues:
            yield self._released(self._pop(self._process_to_unblock(senders)))
            yield from self._drain()

    def _senders(self) -> dict[MessageKey, str]:
        """Returns the sender of each message whose multicast is itself still buffered.

        If several processes multicast the same message, the first in alphabetical order is chosen.
        """
        senders: dict[MessageKey, str] = {}
        for process in sorted(self._queues, reverse=True):
            for event in self._queues[process]:
                if isinstance(event, Multicasted):
                    senders[event.group, event.message] = process
        return senders

    def _process_to_unblock(self, senders: dict[MessageKey, str]) -> str:
        """Chooses the process whose first buffered event is released without its multicast, when all events are stuck.

        `senders` gives the sender of each multicast that is still buffered. The module's docstring has the order of
        preference.
        """
        if missing := [min(waiting) for key, waiting in self._waiting.items() if key not in senders]:
            return min(missing)
        if told := [process for process, queue in self._queues.items() if isinstance(queue[0], ToldSafe)]:
            return min(told)
        awaited = {process: senders.get(_cause(queue[0])) for process, queue in self._queues.items()}
        process: str | None = min(awaited)
        passed: list[str] = []
        while process is not None and process not in passed:
            passed.append(process)
            process = awaited[process]
        assert process is not None, "each awaits another"
        return min(passed[passed.index(process) :])

    def _drain(self) -> Iterator[ServiceEvent]:
        """Yields all buffered events that no longer wait for a multicast, the smallest line first."""
        while self._ready:
            _, process = heappop(self._ready)
            yield self._released(self._pop(process))

    def _lacks_cause(self, event: ServiceEvent) -> bool:
        if isinstance(event, Unsent) or not isinstance(event, (Delivered, ToldSafe)):
            return False
        return (event.group, event.message) not in self._multicast

    def _await_cause(self, event: ServiceEvent) -> None:
        self._waiting[_cause(event)].append(event.process)

    def _released(self, event: ServiceEvent) -> ServiceEvent:
        """Notes that `event` is being output, and returns it.

        If it is a multicast, the events waiting for it become ready.
        """
        if isinstance(event, Multicasted):
            self._multicast.add((event.group, event.message))
            for process in self._waiting.pop((event.group, event.message), ()):
                heappush(self._ready, (self._queues[process][0].line, process))
        return event

    def _pop(self, process: str) -> ServiceEvent:
        """Removes and returns the first buffered event of `process`.

        The next event of that process becomes ready, or starts to wait for the multicast of its message.
        """
        queue = self._queues[process]
        event = queue.popleft()
        if isinstance(event, Delivered | ToldSafe) and process in self._waiting.get((event.group, event.message), ()):
            self._waiting[event.group, event.message].remove(process)
            if not self._waiting[event.group, event.message]:
                del self._waiting[event.group, event.message]
        if not queue:
            del self._queues[process]
        elif self._lacks_cause(queue[0]):
            self._await_cause(queue[0])
        else:
            heappush(self._ready, (queue[0].line, process))
        return event


def _cause(event: ServiceEvent) -> MessageKey:
    """Returns the key of the message whose multicast a delivery or a `safe` event has to wait for."""
    assert isinstance(event, Delivered | ToldSafe), "only these have their cause elsewhere"
    return key_of(event)
