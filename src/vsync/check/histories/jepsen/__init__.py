"""Reads the histories of Jepsen and Maelstrom, and checks each for what its workload promises.

A history is a sequence of *entries*. An ``:invoke`` starts an operation of a process, and the next entry of that
process ends it: with ``:ok``, with ``:fail`` if it had no effect, or with ``:info`` if nobody knows.

Begin with ``checking``, which checks one history with these parts:

- ``entries`` streams the entries from EDN, from JSON, or from the lines of a log. ``edn`` parses their values.
- ``operations`` pairs them into operations, and splits independent keys.
- ``workloads`` says what each workload promises, and recognizes the workload of a history.
- ``counters``, ``sets`` and ``queues`` check the workloads that promise less than linearizability. They need no search.
  ``setting`` is what they know of a run besides its operations.

``vsync.traces.jepsen_store`` finds the histories in a store folder. ``docs/guides/histories.md`` is the manual.
"""
