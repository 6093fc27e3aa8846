"""Compares the replicas of a run. ``watching`` records their states."""
