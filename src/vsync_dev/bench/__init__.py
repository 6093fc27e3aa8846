"""Measures the speed of the parts of vsync that need no real network, for `vsync dev bench`.

Begin with `measures`, which has one function each for the checker, TLC, the simulator and Hypothesis. Speeds are per
second of CPU time, which other programs on the host disturb least. Real nodes are measured in `vsync_dev.live`.

- `long_trace` writes the checker's input, and `alone` runs the checker in a process of its own, so that the peak memory
  is the checker's and not the benchmark's.
- `long_run` writes a trace with any number of steps, for `vsync check --spec`. `turnover` measures that command on runs
  with many joins, processes, groups or restarts.
- `carried` is a program that multicasts among three sites in one process, and `machines` runs it. Every release can run
  that program, so two releases can take turns: the speed of a host drifts, and only their ratio means much.
- `large_inputs` measures the commands that read a trace, at two sizes and with many groups.
- `call_cost` counts the packets, calls and bytecodes of one call of a map.
- `conform` measures the conformance harness, and `viewer` the page of a long run in a browser.
- `waits` measures whole commands beside another release: the start of TLC, and `vsync conform` on two programs.
- `host` describes the host for the report, and `chart` draws the growth charts of `vsync dev cost`.
"""
