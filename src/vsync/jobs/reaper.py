"""Cleans up after a process that was killed. `process_tree.Reaper` runs it as a script, in a session of its own.

It reads sessions from standard input, `+SESSION` to add one and `-SESSION` to forget it. If some are left when the
input ends, it kills them, and removes the folder in which they have worked. Its arguments are that folder, or an empty
one, and then the folders in which it finds vsync and psutil.
"""

import sys

if __name__ == "__main__":
    sessions: set[int] = set()
    for line in sys.stdin:
        (sessions.add if line.startswith("+") else sessions.discard)(int(line[1:]))
    if sessions:  # usually none is left, and the parent need not wait for the imports
        import shutil

        scratch, *folders = sys.argv[1:]
        sys.path += folders
        from vsync.jobs.process_tree import kill_orphans

        kill_orphans(sessions)
        if scratch:
            shutil.rmtree(scratch, ignore_errors=True)
