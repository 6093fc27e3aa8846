"""The steps of vsync that have changed between releases, and which a replay takes as its journal's release did.

A journal has what the recorded tools waited for. If today's tools send another request, wait for something else, or do
so at other times, the replay may wait for an answer that never comes. ``aligned`` makes up for small shifts, but it
has to infer them, so it gets no further rule. Instead, each changed step gets a *switch*:

1. Add a member to ``OldStep`` in ``vsync.node.client.old_steps``. Name it for what vsync used to do, and give it the
   first release that does something else.
2. Take the old step if the code ``replays`` that member. In a tool, this is one ``if``, which is never true in a real
   or simulated run::

       if replays(OldStep.SESSION_WAITS_FOR_ITS_VISITS):
           await asyncio.gather(*self._visits.values())

   If it takes more than a few lines, override a method in ``new_requests.ReplayedCaller``.
3. Test it with a journal of the last release that does not replay without the switch.
"""

from __future__ import annotations

from vsync.node.client.old_steps import OldStep
from vsync.traces.headers import release_numbers


def old_steps_of(release: str | None) -> tuple[OldStep, ...]:
    """Return the old steps that a release took. Up to 0.3.0, a journal names no release."""
    return tuple(step for step in OldStep if release_numbers(release) < release_numbers(step.changed_in))
