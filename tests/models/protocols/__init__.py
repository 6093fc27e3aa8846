"""Hypothesis state machines that search for a run in which the protocols break a rule.

These are not the protocols' own state machines (`vsync.protocols`), but their environment. A Hypothesis rule is a call
or a fault, such as a multicast or a crash, and is mostly followed by many steps of the system. Hypothesis chooses the
rules, and shrinks a failing run. At the end the faults stop and the system must settle, so a protocol that is safe only
because it is stuck fails too. The tests run these searches on the correct code, and on mutants.

Each protocol has a folder with its machine, its guarantees, its step rules and its test. Begin with `lease`.

- The multicasts: `flush`, `cbcast`, `cbcast_lists`, `abcast` and `gbcast`. `multicast` has what they share.
- Views and their state: `site_views`, `groups` and `state_transfer`.
- Between a site and its peers: `link`, `failure_detector`, `heartbeats`, `lease` and `watermarks`.

`searches` lists their machines for `vsync verify`. They stand on `models.search`.
"""
