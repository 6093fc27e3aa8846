"""One run: the harness makes the moves of a scenario, and plays the network and the clock for the nodes.

Begin with `engine`, which is the same at every level: the queue of inputs, the steps, the timers, the stable storage
and the crashes. `steps` has the records that it keeps. `groups` adds the application and the failure detector of group
communication; its counterpart for replicated logs is `vsync.conform.log.run`. `real_time` replaces the virtual clock.
"""

from vsync.conform.run.engine import START_FACTOR, TOO_BUSY, Engine
from vsync.conform.run.groups import BLOCKED_MS, LINGER_MS, LINGER_STEPS, Run
from vsync.conform.run.real_time import RealTime, RealTimeRun
from vsync.conform.run.steps import MOMENTS, BadNode, Made, Step

__all__ = [
    "BLOCKED_MS",
    "LINGER_MS",
    "LINGER_STEPS",
    "MOMENTS",
    "START_FACTOR",
    "TOO_BUSY",
    "BadNode",
    "Engine",
    "Made",
    "RealTime",
    "RealTimeRun",
    "Run",
    "Step",
]
