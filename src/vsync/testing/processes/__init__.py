"""The processes of a simulated cluster.

``running`` starts, pauses, stops and kills them. ``exceptions`` decides which of their exceptions fail the run.
"""

from vsync.testing.processes.running import SHUTDOWN_SECONDS_MAX as SHUTDOWN_SECONDS_MAX
from vsync.testing.processes.running import NodeProcesses as NodeProcesses
from vsync.testing.processes.running import Part as Part
