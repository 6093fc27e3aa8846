"""Runs the protocols' code along every step of a small model's state graph, for `vsync dev paths`.

Trace validation shows that what the code did is allowed by the specification. This is the other direction: TLC says
what can happen, and the code must be able to do each of those steps, with the same result. This misses bugs that need
a larger model, and bugs in calls that are not actions of the specification.

`models` lists the models and has TLC dump their states. `graph` reads the dump, and chooses paths that together take
every edge. Begin with `harness`, which follows one path: it takes each action on the code, and compares every variable
with TLC's state. It also compares the steps that the code offers with those that the specification allows. Without
that, a guard that is too weak would pass, since no path of the specification asks for the forbidden step.

`flush`, `lists`, `gbcast` and `site_views` are the harnesses of the protocols. Each plays the network and the layers
that its protocol lacks, and translates the code's state into the specification's variables. `conformance` runs all
paths of a model, on the correct code or on mutants.
"""
