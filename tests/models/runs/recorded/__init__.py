"""Recipes for the recorded traces in `traces/good` and `traces/forbidden`.

These traces test trace validation itself. A good trace is the record of a scripted run, and TLC must accept it. A
forbidden trace has one described mistake, and TLC must reject it at that step; without these, a Trace module that
accepts everything would pass. The files follow from the code, so they are not in git: `vsync dev recorded --write`
makes them, and `vsync.sim.generated_traces` calls that for the tests and the build.

Begin with `recipes`, which explains how to write one. `draft` is a trace that is being changed. A change finds its
place by what a step says and not by its line, so it still applies after the protocol has gained a step. `catalogue`
collects the recipes. A mistake that only gives one field another value needs no recipe: `falsified` does that to each
field by rule.

After a change of a protocol, a run may no longer contain the step that its recipe looks for. `vsync dev recorded` then
fails in that recipe, and you have to change the moves of its run.

- The recipes are in a module for each protocol: `cbcast`, `gbcast`, `site_views`, `groups`, `state_transfer`, `link`
  and `failure_detector`. `system` has the mistakes between two layers.
- Their runs use no randomness. `machine_network` connects bare state machines, `one_group` and `multicasts` run the
  multicast protocols, and `scripted` runs whole sites.
"""
