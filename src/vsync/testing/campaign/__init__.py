"""The campaign on whole nodes: real nodes, daemons and tools in virtual time, checked as applications see them.

This is vsync's own random test, behind ``vsync simulate --nodes`` (src/vsync_dev/README.md). It makes the run of
one seed. The loop over many seeds and the report are in ``vsync.sim.campaign``, which by default makes runs of the
protocols alone. To test an application of your own, use ``vsync.testing.search`` instead.

Begin with ``run``. A run starts a cluster with a workload, injects rounds of faults, lets the cluster recover, perhaps
plays a fault scenario, and then checks the traces and the clients' results. ``configuration`` draws all of that from
the seed. ``seeds`` is the entry point for the commands: it plants a mutant if asked, keeps the trace and timeline of a
failing run, and repeats a run from the header of its trace.

The load:

- ``workloads/`` has applications on the tools, each with checks of its client history. ``histories`` runs one of them,
  notifies it of the faults, and collects its verdicts.
- ``group_calls`` makes random calls of the group interface.
- ``tool_scripts`` has workloads that look inside the tools, and time their own faults. ``script`` runs one of them.

The faults:

- ``injector`` injects the values of ``vsync.testing.node_faults``, records them, and lets the cluster recover.
- ``faults`` builds the random faults from them, and ``node_changes`` those that change the node list.
- ``scenarios`` has scripted faults of several steps, which chance would rarely produce. (They are Python code, and
  unrelated to the scenario files of ``vsync.sim``.)

The checks, beyond the safety guarantees of ``vsync.check``:

- ``progress`` checks the liveness guarantees while the cluster runs, and ``premises`` tracks when they apply.
- ``node_logs`` hands a run what its nodes log. An error there fails the run.
- ``site_memory`` measures the tables of a site, to find leaks.
- ``mutants`` and ``script_mutants`` plant bugs in nodes and tools, which the campaign has to notice.

Liveness holds only under premises. Suppose that two of three nodes without data directories crash and restart. They
have lost their votes, so the third has no majority and is right to wait; a bare deadline would report that as a bug.
The run therefore records which nodes the faults have hit, and demands recovery only where it is promised. Otherwise it
restarts all nodes as an operator would, and counts as blocked.
"""
