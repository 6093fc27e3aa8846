"""How simulated tasks end. The event loop applies these rules, so they hold in a simulation and in a replay alike.

``assertions`` decides which failed assertions fail a run. ``crashes`` ends the tasks of a killed process.
"""
