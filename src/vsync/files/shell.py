"""Writes the commands that reports and errors suggest, so that they can be pasted into the user's shell."""

import os
import shlex


def command(*words: object) -> str:
    """Return a shell command, with the words quoted where necessary. cmd.exe knows no single quotes."""
    typed = [str(word) for word in words]
    if os.name != "nt":
        return shlex.join(typed)
    import subprocess  # only here, since a browser has none

    return subprocess.list2cmdline(typed)
