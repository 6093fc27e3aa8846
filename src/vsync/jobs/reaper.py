"""Cleans up after a process that was killed. `process_tree.Reaper` runs this file as a script, in a session of its own.

The script reads the ids of Unix sessions from standard input: `+SESSION` adds one, and `-SESSION` removes it. If
sessions are left when the input ends, the script kills their processes, and removes the folder in which they have
worked. The first argument is that folder, or an empty string. The other arguments are the folders from which to import
vsync and psutil.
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
