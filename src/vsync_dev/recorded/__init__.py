"""Recipes for the recorded traces in `traces/good` and `traces/forbidden`.

A good trace is the record of a run, which is made from a script of moves. A forbidden trace is a good one with
one described change, and TLC must reject it at the changed step. The files are not under version
control: `vsync dev recorded --write` makes them, when testing and when building.

There is a module for each protocol. `recipes` explains how to write a recipe, and `draft` how to change a trace.
"""
