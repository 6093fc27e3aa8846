"""The process behind `vsync.modelcheck.tlc.shared_jvm`: one JVM that runs TLC for each line of its input.

Its arguments are the JVM's library, the class path, and the JVM's options. A line is a JSON object with a `scratch`
directory, the `folders` of the modules, and TLC's `arguments`. TLC's output goes into the files `stdout` and `stderr`
of that directory. The answer is its exit code and its processor seconds. The process ends as soon as its input does.

It calls TLC through JPype, because the Java runtime that vsync installs has no compiler for a driver in Java.
"""

import json
import os
import queue
import sys
import threading
import time
from pathlib import Path

from jpype import JClass

from vsync.modelcheck.tlc.embedded.start import start_jvm


def serve(library: str, classes: str, *options: str) -> None:
    """Starts the JVM, and runs TLC once for each request on standard input, until that input ends."""
    answers = os.fdopen(os.dup(1), "w")
    os.dup2(2, 1)  # the JVM writes its own messages there
    start_jvm(library, classes, *options)
    requests: queue.Queue[str] = queue.Queue()

    def listen() -> None:
        for line in sys.stdin:
            requests.put(line)
        os._exit(0)

    threading.Thread(target=listen, daemon=True).start()
    while True:
        request = json.loads(requests.get())
        before = time.process_time()
        exit_code = _run(**request)
        answers.write(json.dumps([exit_code, time.process_time() - before]) + "\n")
        answers.flush()


def _run(scratch: str, folders: list[str], arguments: list[str]) -> int:
    """Runs TLC with `arguments`, and returns its exit code. The static state of the previous run is cleared first."""
    for name in JClass("util.UniqueString").internTbl.toMap().values().toArray():
        name.setLoc(-1)
    shared = JClass("tlc2.TLCGlobals")
    shared.mainChecker = shared.simulator = None  # with the old search, `TLCGet("level")` would pass for a constant
    JClass("tlc2.util.IdThread").resetCurrentState()
    printer, warned = map(JClass("tlc2.output.MP").class_.getDeclaredField, ("instance", "warningHistory"))
    printer.setAccessible(True)
    warned.setAccessible(True)
    warned.set(printer.get(None), JClass("util.Set")())  # TLC gives each warning only once
    system, tool_io = JClass("java.lang.System"), JClass("util.ToolIO")
    out, err = (JClass("java.io.PrintStream")(str(Path(scratch, name)), "UTF-8") for name in ("stdout", "stderr"))
    tool_io.out, tool_io.err = out, err
    system.setOut(out)
    system.setErr(err)
    tool_io.setUserDir(scratch)
    with out, err:
        tlc = JClass("tlc2.TLC")()
        if not tlc.handleParameters(arguments):
            return 1
        tlc.setResolver(JClass("util.SimpleFilenameToStream")(JClass("java.lang.String")[:](folders)))
        return int(JClass("tlc2.output.EC$ExitStatus").errorConstantToExitStatus(tlc.process()))


if __name__ == "__main__":
    try:
        serve(*sys.argv[1:])
    finally:
        os._exit(1)  # TLC leaves threads that the JVM would wait for
