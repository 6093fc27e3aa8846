"""Hypothesis state machines and simulated runs. The folders mirror the packages of vsync.

The Hypothesis models of the protocols are not here but in `vsync_dev.machines`, because `vsync dev` runs them too.
The tests here run those models.
"""
