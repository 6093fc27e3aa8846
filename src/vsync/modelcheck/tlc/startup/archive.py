"""Java's archive of class data for the bundled TLC, which halves the processor time of a short run.

The archive has the classes, already parsed, that TLC loads for `_MODULE`. Java loads any other class as usual. It
ignores an archive that does not fit, as for a heap above 32 GB.

An archive names its jars, and each run has them in another scratch directory. Java accepts that if the whole class
path is in one folder. JPype adds a jar from elsewhere, so the names are relative, and a process with JPype must start
its JVM with the scratch directory as its working directory.

See "Application Class Data Sharing" in the manual of the `java` command.
"""

import contextlib
import os
import threading
from collections.abc import Sequence
from pathlib import Path
from typing import Final

from vsync.errors import EngineError
from vsync.jobs.interrupts import exit_on_signals
from vsync.modelcheck.tlc.engine_process import EngineRun, execute, scratch_directory
from vsync.modelcheck.tlc.installation import jvm_library
from vsync.modelcheck.tlc.repairs.class_path import class_path, is_repaired, repairs_entry
from vsync.modelcheck.tlc.startup import cache

_MODULE: Final = r"""---- MODULE Usual ----
EXTENDS FiniteSets, Integers, Sequences, TLC
CONSTANT Nodes
VARIABLES log, seen
Init == log = <<>> /\ seen = [n \in Nodes |-> {}]
Add(n) == /\ Len(log) < 2
          /\ log' = Append(log, [from |-> n, text |-> "a"])
          /\ seen' = [seen EXCEPT ![n] = @ \cup {Len(log)}]
Next == (\E n \in Nodes : Add(n)) \/ UNCHANGED <<log, seen>>
Spec == Init /\ [][Next]_<<log, seen>> /\ WF_<<log, seen>>(Next)
TypeOK == /\ log \in Seq([from : Nodes, text : STRING])
          /\ seen \in [Nodes -> SUBSET (0..1)]
          /\ LET Idle == {n \in Nodes : seen[n] = {}} IN Cardinality(Idle) \in Nat
Fills == <>(Len(log) = 2)
====
"""
_CONFIGURATION: Final = "SPECIFICATION Spec\nCONSTANT Nodes = {a, b}\nINVARIANT TypeOK\nPROPERTY Fills\n"
_FILE: Final = "classes.jsa"
_REFUSED: Final = 1
"""The exit code of a JVM that cannot do what its options ask. An empty archive in the cache records that."""
_asked: set[str] = set()
"""The names of the archives that this process has already tried to prepare."""


def archive_options(java: Path, jar: Path, scratch: Path) -> tuple[str, ...]:
    """Copies Java's archive of TLC's classes from the cache into `scratch`, and returns the JVM options that use it.

    The result is empty if the cache has no usable archive.
    """
    name = _archive_name(java, jar)
    if not name or not cache.restore(name, scratch / _FILE) or not (scratch / _FILE).stat().st_size:
        return ()
    # Java would report an archive that does not fit in the middle of TLC's output.
    return (f"-XX:SharedArchiveFile={scratch / _FILE}", "-Xlog:cds*=off")


def prepare_archive(java: Path, jar: Path, options: Sequence[str], stop: threading.Event | None) -> None:
    """Builds Java's archive of TLC's classes and caches it, if it is missing and `cache.is_due` says so.

    Building takes about two seconds. `options` are the JVM's options for a short run.
    """
    name = _archive_name(java, jar)
    if not name or name in _asked:
        return
    _asked.add(name)
    if not cache.has(name) and cache.is_due(name):
        with exit_on_signals(), contextlib.suppress(EngineError, OSError):  # TLC also runs without an archive
            cache.store(name, _made(java, jar, options, stop))


def _archive_name(java: Path, jar: Path) -> str:
    """Returns the name under which the cache stores the class archive for this Java and this jar.

    The name is empty if no archive can be used: when the jar is not the bundled TLC, or `java` is only a wrapper
    script.
    """
    library = jvm_library(java)
    if not library or not is_repaired(jar):
        return ""
    home = java.resolve().parent.parent
    try:
        recipe = Path(__file__).read_bytes()
        release = (home / "release").read_bytes()
        sizes = [path.stat().st_size for path in (Path(library), home / "lib" / "modules")]
    except OSError:
        return ""
    # The name depends on no path, so installations with the same Java share an archive. Java checks its exact build.
    return cache.entry_name("archive", repairs_entry().encode(), release, str(sizes).encode(), recipe)


def _made(java: Path, jar: Path, options: Sequence[str], stop: threading.Event | None) -> bytes:
    """Builds Java's archive of the classes that TLC loads for a sample model, and returns its content.

    The result is empty if this Java cannot build an archive, or cannot use it from another folder, like Java 17. Raises
    EngineError or OSError if the attempt was cut short.
    """
    engine = EngineRun(engine="TLC", subject="a sample model", program="a Java runtime", stop=stop)
    with scratch_directory("vsync-tlc-") as scratch:

        def succeeds(at: Path, classes: str, *arguments: str) -> bool:
            command = (str(java), *options, f"-Djava.io.tmpdir={scratch}", "-cp", classes, *arguments)
            exit_code, *output = execute(engine, command, scratch, directory=at)
            if exit_code not in (0, _REFUSED):
                raise EngineError(f"Java has failed to make an archive of its classes: {''.join(output)}")
            return not exit_code

        (scratch / "Usual.tla").write_text(_MODULE, encoding="utf-8")
        (scratch / "Usual.cfg").write_text(_CONFIGURATION, encoding="utf-8")
        (elsewhere := scratch / "elsewhere").mkdir()
        absolute = class_path(jar, scratch)
        relative = absolute.replace(str(scratch), os.curdir)
        archive = f"-XX:SharedArchiveFile={scratch / _FILE}"
        is_usable = (
            succeeds(scratch, relative, "-XX:DumpLoadedClassList=classes.txt", "tlc2.TLC", "-tool", "Usual")
            and succeeds(scratch, relative, "-Xshare:dump", "-XX:SharedClassListFile=classes.txt", archive)
            and succeeds(elsewhere, absolute, "-Xshare:on", archive, "-version")
        )
        return (scratch / _FILE).read_bytes() if is_usable else b""
