"""TEMPORARY: delete when cli/demo_tools.py imports vsync.examples.demo_cluster."""

from vsync.examples.demo_cluster import crash_nodes, simulated_cluster

crash_some = crash_nodes  # TEMPORARY
played = simulated_cluster  # TEMPORARY
