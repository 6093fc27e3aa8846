"""The options with which any JVM for TLC starts, whether as the program `java` or inside a Python process.

- The bundled TLC gets the repairs of `vsync.modelcheck.tlc.repairs`, which include a safe cache of arguments and LET
  values. With another jar, TLC's own cache is off unless a run asks for it, because before version 1.8.0 it can lose
  states and report success (tlaplus issue 798). Without a cache, a recursive operator can take exponential time.
- `brief` runs set the JVM up for a quick start. That more than halves the time of a run of a few seconds, but would
  double that of a long one.
- `frugal` runs have few states. They use the garbage collector that needs the least memory and processor time.
- Java runs without its flight recorder, which nobody reads here, and which takes a third of the time of a start. The
  bundled TLC has a repair for that, since the option for other jars would disable `startup.archive`.
- The JVM ends at the first OutOfMemoryError: otherwise, TLC may catch it in a side thread and report success.
- `JAVA_TOOL_OPTIONS` and similar variables are not passed on, as they would override these settings.
"""

import os
import sys
import threading
from collections.abc import Sequence
from pathlib import Path

from vsync.modelcheck.tlc.installation import find_jar, find_java, jvm_library
from vsync.modelcheck.tlc.repairs.class_path import class_path, is_repaired
from vsync.modelcheck.tlc.startup.archive import archive_options, prepare_archive

NO_CACHE = "-Dtlc2.value.impl.LazyValue.off=true"
"""The option of Java that turns TLC's own cache off."""
MODULES = ("java.se", "jdk.management", "jdk.unsupported")
"""The modules of Java that TLC may need."""
_START_OPTIONS = (
    "-XX:+IgnoreUnrecognizedVMOptions",  # not every Java has all of these
    "-XX:CompileThresholdScaling=5",  # no compiling of code that runs only at the start
    "-XX:-UsePerfData",
    "-XX:+UnlockDiagnosticVMOptions",
    "-XX:-BytecodeVerificationRemote",  # TLC's classes are trusted, like Java's own
)
_BRIEF_OPTIONS = (
    "-XX:TieredStopAtLevel=1",  # only the fast compiler
    "-XX:+UseSerialGC",
    "-XX:+DisableExplicitGC",
    "-Xmn16m",  # new objects reuse the same pages
)
_FRUGAL_OPTIONS = (
    "-XX:+UseSerialGC",
    "-XX:+DisableExplicitGC",
    "-Xmn32m",
    "-XX:MaxTenuringThreshold=0",  # what survives one collection is the parsed text, which need not be copied again
)


def java_options(jar: Path, heap_mb: int, *, brief: bool, frugal: bool = False, cache: bool = False) -> list[str]:
    """Returns the command-line options of a JVM that runs TLC from `jar`.

    `brief` tunes the JVM for a short run, and `frugal` for a run with few states. `cache` leaves TLC's own cache of
    computed values on. The bundled TLC ignores `cache`, because a repair replaces that cache.
    """
    options = [f"-Xmx{heap_mb}m", "-Xss8m", "-XX:+ExitOnOutOfMemoryError", *_START_OPTIONS]
    if brief:
        options += _BRIEF_OPTIONS
    if frugal:
        options += _FRUGAL_OPTIONS
    if not brief and not frugal:
        options.append("-XX:+UseParallelGC")
    if not is_repaired(jar):
        options += without_flight_recorder(find_java())
        if not cache:
            options.append(NO_CACHE)
    return [*options, "-Dfile.encoding=UTF-8", "-Dstdout.encoding=UTF-8", "-Duser.language=en", "-Duser.country=US"]


def without_flight_recorder(java: Path) -> tuple[str, ...]:
    """Returns the option that starts Java without its flight recorder, a profiler that slows down the start.

    The option limits Java to `MODULES`. The result is empty unless this Java is known to have all those modules.
    """
    try:
        release = (java.resolve().parent.parent / "release").read_text(encoding="utf-8", errors="replace")
    except OSError:  # for instance a script that starts Java
        return ()
    there = next((line.partition("=")[2] for line in release.splitlines() if line.startswith("MODULES=")), "")
    return (f"--limit-modules={','.join(MODULES)}",) if {*MODULES} <= {*there.strip('"').split()} else ()


def prepare_start(stop: threading.Event | None = None) -> None:
    """Builds Java's archive of TLC's classes if it is missing, so that later JVMs start faster.

    `startup.cache.is_due` may postpone this to a later command. Building can take seconds, so call this before a time
    limit begins to run.
    """
    java, jar = find_java(), find_jar()
    prepare_archive(java, jar, java_options(jar, 256, brief=True), stop)


def embedding(jar: Path, scratch: Path, options: Sequence[str]) -> list[str]:
    """Returns the arguments with which a child process calls `embedded.start.start_jvm`, to run TLC inside Python.

    They are the JVM's shared library, the class path, and the JVM's options, which include `options`.
    """
    java, classes = find_java(), class_path(jar, scratch)
    return [jvm_library(java), classes, *options, *archive_options(java, jar, scratch), f"-Djava.io.tmpdir={scratch}"]


def same_imports() -> dict[str, str]:
    """Returns the environment variables with which a child Python process imports the same copy of vsync as this one.

    That also works if the child runs in another folder, and vsync is not installed.
    """
    return {"PYTHONPATH": os.pathsep.join(map(os.path.abspath, sys.path))}
