"""Ends the processes of a program if the harness is killed. It runs as a script, in a session of its own.

It reads process groups from standard input, `+GROUP` to add one and `-GROUP` to forget it, and kills those that are
left when the input ends.
"""

import contextlib
import os
import signal
import sys

if __name__ == "__main__":
    groups: set[int] = set()
    for line in sys.stdin:
        (groups.add if line.startswith("+") else groups.discard)(int(line[1:]))
    for group in groups:
        with contextlib.suppress(OSError):
            os.killpg(group, signal.SIGKILL)
