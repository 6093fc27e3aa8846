"""The players that feed a journal to an application, for ``vsync.testing.journals``.

A replay begins with ``exact``, which repeats the recorded run step by step. That works while the application does what
it did then. When it does something else, because it was fixed or is not deterministic, ``tolerant`` takes over. It
gives the application the rest of the recorded notices at their times, and accepts other multicasts. Journals of
versions 1 and 2 do not have the steps, so ``tolerant`` plays them from the start.

- ``access``: what the application's ``Node`` talks to in place of a site. It passes each call to one of the players.
- ``exact``: runs the application's callbacks, timers and awaited work in the recorded order.
- ``tolerant``: delivers the notices to an application that makes other calls.
- ``reader``: reads the journal once for both, and finds the first call that differs.
- ``requests``: finds the recorded replies that would reach another call of changed code.
- ``other_release``: fits the requests and replies of an older journal to those that the tools make today.
- ``made_calls``: a call of the application in words, with the line that made it.
"""
