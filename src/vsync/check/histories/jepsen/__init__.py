"""Reads the histories of Jepsen and Maelstrom, and checks each for what its workload promises.

A history is a sequence of *entries*. An ``:invoke`` starts an operation of a process, and the next entry of that
process ends it: with ``:ok``, with ``:fail`` if it had no effect, or with ``:info`` if nobody knows.

Some further terms come from Jepsen:

- A *workload* is a kind of test, such as a register or a set, together with the consistency that it requires.
- An operation's *function* is its ``:f``, such as ``:read``. In an ``Operation``, it is called ``action``.
- A test with *independent keys* acts on many objects at once. Each value in its history is a pair ``[key value]``.
- A *final read* is made at the end of a run, after all other operations. Maelstrom flags it with ``:final?``.
- A run's folder has ``results.edn``, with Jepsen's own verdict. *Knossos* is Jepsen's checker of linearizability.

Begin with ``checking``, which checks one history with these parts:

- ``entries`` streams the entries from EDN, from JSON, or from the lines of a log. ``edn`` parses their values.
- ``operations`` pairs the entries into operations, and splits independent keys.
- ``workloads`` says what each workload promises, and recognizes the workload of a history.
- ``counters``, ``sets`` and ``queues`` check the workloads that promise less than linearizability. They need no search.
  ``setting`` has what these checkers know of a run besides its operations.

``vsync.traces.jepsen_store`` finds the histories in a store folder. ``docs/guides/histories.md`` is the manual.
"""
