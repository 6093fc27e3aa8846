"""Names the group in logs that have only one, and no direct messages.

Suppose that c's log is missing, and that a delivers a message of c which b does not. If the delivery names no group, c
may have sent the message to a alone, so the check is undecided. With the name, it is known that b has lost it.
"""

from collections.abc import Iterable, Iterator
from typing import Final

from vsync.traces.adapters.lines import Fields

GROUP: Final = "main"


def in_one_group(events: Iterable[Fields]) -> Iterator[Fields]:
    """Yields the events with the name of their group. A crash belongs to no group."""
    for event in events:
        yield event if event["event"] == "crash" else event | {"group": GROUP}
