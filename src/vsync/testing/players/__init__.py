"""The players that feed a journal to an application, for ``vsync.testing.journals``.

A *journal* records the calls that an application made, and its inputs. The inputs are timers, readings of the clock,
and *notices*, which are what its site sent it: deliveries, views and the results of calls. A *player* supplies these
inputs again. A *step* is one callback of the event loop, and a *burst* is all the steps from one input until the
application is idle again. A replay *departs* from the journal when the application does something else than was
recorded.

A replay begins with ``exact``, which repeats the recorded run step by step. That works while the application behaves as
it was recorded. If the application departs, because it was fixed or is not deterministic, ``tolerant`` takes over. That
player delivers the remaining notices at their recorded times, and accepts other multicasts. A journal from another
release or another Python begins with ``aligned`` in place of ``exact``.

The tools know nothing of replays, and always behave as in the running release. If the journal of another release does
not fit their behaviour, the replay says so and names that release.

- ``access``: what the application's ``Node`` talks to in place of a site. It passes each call to one of the players.
- ``exact``: runs the application's callbacks, timers and awaited work in the recorded order.
- ``aligned``: does the same if the tools or asyncio take other steps than they did.
- ``tolerant``: delivers the notices to an application that makes other calls.
- ``reader``: reads the journal once for all players.
- ``bursts``: looks ahead in the journal, and finds where the application was idle.
- ``comparison``: finds the first call that differs.
- ``call_pairs``: pairs the calls of the replay with the recorded ones, so that each gets its answer.
- ``requests``: finds the recorded replies that would reach the wrong call of changed code.
- ``other_release``: fits the requests and replies of another release's journal to those that the tools make today.
- ``new_requests``: answers the requests that only today's tools make.
- ``timer_callbacks``: distinguishes the timers of ``sleep`` and ``wait_for`` from others.
- ``made_calls``: describes a call of the application, with the line that made it.
"""
