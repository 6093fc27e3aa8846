"""The players that feed a journal to an application, for ``vsync.testing.journals``.

A replay begins with ``exact``, which repeats the recorded run step by step. That works while the application does what
it did then. When it does something else, because it was fixed or is not deterministic, ``tolerant`` takes over. It
gives the application the rest of the recorded notices at their times, and accepts other multicasts. A journal of
another release or Python begins with ``aligned`` in place of ``exact``.

The tools know nothing of replays, and always take today's steps. If the journal of another release does not fit those,
the replay says so and names that release.

- ``access``: what the application's ``Node`` talks to in place of a site. It passes each call to one of the players.
- ``exact``: runs the application's callbacks, timers and awaited work in the recorded order.
- ``aligned``: does the same if the tools or asyncio take other steps than they did.
- ``tolerant``: delivers the notices to an application that makes other calls.
- ``reader``: reads the journal once for all players.
- ``bursts``: looks ahead in the journal, and finds where the application was idle.
- ``comparison``: finds the first call that differs.
- ``call_pairs``: pairs the calls of the replay with the recorded ones, so that each gets its answer.
- ``requests``: finds the recorded replies that would reach another call of changed code.
- ``other_release``: fits the requests and replies of another release's journal to those that the tools make today.
- ``new_requests``: answers the requests that only today's tools make.
- ``timer_callbacks``: tells the timers of ``sleep`` and ``wait_for`` from others.
- ``made_calls``: a call of the application in words, with the line that made it.
"""
