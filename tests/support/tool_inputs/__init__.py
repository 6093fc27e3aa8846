"""Inputs for the code that TLC compares with `TraceTools`. Each function takes a `Random`, and predicts no result.

`machines` drives the state machines that `vsync_dev.tools.steps` records. The code in `sessions` (with fencing tokens)
and in `nodes` is no such machine, so those functions yield the steps themselves.
"""
