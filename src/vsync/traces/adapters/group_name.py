"""Gives a name to the group in logs that have only one group, and no messages to single processes.

Suppose that c's log is missing, and that a delivers a message of c which b does not. If the delivery names no group, c
may have sent the message to a alone, so the check is undecided. With the group's name, it is known that b has lost the
message.
"""

from collections.abc import Iterable, Iterator
from typing import Final

from vsync.traces.adapters.lines import Fields

GROUP: Final = "main"


def in_one_group(events: Iterable[Fields]) -> Iterator[Fields]:
    """Yields the events with their field `group` set to `GROUP`.

    A crash is left unchanged, as it belongs to no group.
    """
    for event in events:
        yield event if event["event"] == "crash" else event | {"group": GROUP}
