"""Hypothesis state machines and simulated runs. The folders mirror the packages of vsync."""
