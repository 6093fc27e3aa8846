"""The steps of vsync that have changed between releases, and which a replay takes as its journal's release did.

A journal has what the recorded tools waited for. If today's tools send another request, wait for something else, or do
so at other times, the replay may wait for an answer that never comes. ``aligned`` makes up for small shifts, but it
has to infer them, so it gets no further rule. Instead, each changed step gets a *switch*:

1. Add a line to ``SWITCHES``: what vsync does now, and the first release that does it.
2. Take the earlier step if ``replays_before`` that line. In a tool, this is one ``if``, which is never true in a real
   or simulated run. ``vsync.node.client.inputs`` has the function, since the tools cannot import this package::

       if replays_before("a session visits its services in the background"):
           await asyncio.gather(*self._visits.values())

   If it takes more than a few lines, override a method in ``new_requests.ReplayedCaller``.
3. Test it with a journal of the last release that does not replay without the switch.
"""

from __future__ import annotations

from typing import Final

from vsync.traces.headers import release_numbers

SWITCHES: Final = {
    "sessions and sick members have their present groups": "0.5.0",
    "a session is named and timed as at present": "0.5.0",
    "barriers are in their present places": "0.5.0",
    "a session knows that its client has reached the service": "0.7.0",
    "a failing main flushes its multicasts": "0.8.0",
    "has_majority starts a process in the background": "0.8.0",
    "the calls in flight are limited": "0.8.0",
    "a session asks whether its service has got a log": "0.8.0",
    "a session visits its services in the background": "0.8.0",
    "a join waits for the withdrawal of a successor": "0.9.0",
    "a member takes the time from another before it answers for it": "0.9.0",
    "a service restarts only from the log that was surveyed": "0.9.0",
    "the blocks that show one status share its group": "0.9.0",
    "a joiner tries the empty credentials": "0.9.0",
    "a member repeats its request once the new rules are confirmed": "0.9.0",
    "a job that has raised waits for the members": "0.9.0",
    "a last holder waits only once for a successor": "0.9.0",
    "a watch reminds its member": "0.9.0",
    "a default session looks for a new era": "0.9.0",
    "only a member answers, and its cohorts hear of each refusal": "0.9.0",
    "an update has succeeded even if its result cannot be sent": "0.9.0",
    "a drained member waits for its requests in flight and its answers": "0.9.0",
    "a joiner compares its updating entries with those of the members": "0.9.0",
}
"""For each change, the first release that has it."""


def switches_of(release: str | None) -> dict[str, bool]:
    """For each change, return whether a journal of this release was written before it. Up to 0.3.0, it names none."""
    return {change: release_numbers(release) < release_numbers(first) for change, first in SWITCHES.items()}
