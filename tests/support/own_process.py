"""Runs a function of a test module in a process of its own.

A test needs this if a signal handler raises an exception again and again, as the time limits of endless runs do. The
exception comes wherever the main thread is. If that thread has just taken the import lock or the lock of `logging`, it
never releases it, and the threads of later tests in the same process would wait for ever.
"""

import os
import subprocess
import sys
from collections.abc import Callable
from pathlib import Path


def in_own_process(
    function: Callable[..., int | None], *arguments: str, folder: Path
) -> subprocess.CompletedProcess[str]:
    """Call a top-level function in a new process, which runs in `folder`. Its result becomes the exit code."""
    name = function.__name__
    program = f"import sys; from {function.__module__} import {name}; sys.exit({name}(*sys.argv[1:]))"
    environment = dict(os.environ, PYTHONPATH=os.pathsep.join(sys.path))
    command = [sys.executable, "-c", program, *arguments]
    return subprocess.run(command, cwd=folder, env=environment, capture_output=True, text=True, timeout=300)
