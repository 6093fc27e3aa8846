"""Long-running work: the runner of seeded tests, worker processes, Dask clusters, signals and time limits.

The commands run thousands of simulations, and start programs such as TLC or the implementation under test. This package
spreads such work over cores or hosts, and sees to it that an interrupted command leaves no process behind. It knows
nothing of the protocols, and no node uses it. The jobs of a replicated work queue are in ``vsync.tools``.

Begin with ``runner``. Its ``run_seeds`` makes one run for each seed and collects the failures. It has the runs made by
one of two modules, each of which yields results as they arrive:

- ``workers``: a pool of worker processes on this host, which end when their parent does.
- ``cluster``: the workers of a Dask cluster, after a check that they have the same source files. Otherwise a seed that
  fails there might pass here. This has nothing to do with a cluster of vsync nodes.

``cores`` counts the cores that this process may use, which is what the commands mean by all cores.

``progress`` accompanies a search for a failing run: it shows the status, enforces the time limit, and lets the search
report what it has found before Ctrl-C or SIGTERM takes effect.

The other modules stop work:

- ``interrupts``: turns SIGTERM and SIGHUP into an orderly exit, and defers signals during steps that must be atomic.
- ``process_tree``: kills a child process with all its descendants, and measures their memory.
- ``reaper``: a script that kills TLC, or the programs under test, if vsync itself is killed.
- ``solver``: runs z3 in a second thread, so that Ctrl-C stops it instead of making it answer "unknown".
- ``time_limit``: ends a block of Python code that may loop forever, such as a mutant.

Python can raise ``KeyboardInterrupt`` between any two steps. Suppose that a command starts TLC, and Ctrl-C comes after
the child exists but before its id is stored. The clean-up finds nothing to kill, and TLC keeps all cores busy after the
command has ended. So such a program is started inside ``interrupts.deferred_signals``.
"""
