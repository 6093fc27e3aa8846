"""Imitates Python in a browser, imports packages of vsync there, and uses them.

Run it as `python as_in_a_browser.py PACKAGE ...`. Pyodide has attrs, msgspec, and the parts of the standard library
that need no operating system. It cannot start threads or processes.
"""

import importlib
import importlib.abc
import pkgutil
import sys
import tempfile
import threading
from pathlib import Path

PACKAGES = {"vsync", "attr", "attrs", "msgspec"}
#: The modules of the standard library that are missing in a browser, or do not work there.
UNAVAILABLE = {
    *("_multiprocessing", "_posixshmem", "_posixsubprocess", "_socket", "_ssl", "curses", "dbm", "ensurepip", "fcntl"),
    *("grp", "mmap", "msvcrt", "multiprocessing", "pty", "pwd", "readline", "resource", "select", "selectors"),
    *("socket", "socketserver", "ssl", "subprocess", "syslog", "termios", "tkinter", "tty", "venv", "winreg"),
}


class OnlyWhatABrowserHas(importlib.abc.MetaPathFinder):
    """Refuses to import anything else."""

    def find_spec(self, fullname, path=None, target=None):
        top = fullname.partition(".")[0]
        if top not in PACKAGES and (top in UNAVAILABLE or top not in sys.stdlib_module_names):
            error = ModuleNotFoundError(f"No module named {fullname!r}, as in a browser", name=fullname)
            error.add_note(str(error))  # Python 3.15 prints a message of its own for a standard module
            raise error


def no_thread(thread):
    raise RuntimeError("can't start new thread")


def modules_of(subpackage):
    """Yield the names of all modules of a package."""
    package = importlib.import_module(f"vsync.{subpackage}")
    yield package.__name__
    for module in pkgutil.walk_packages(getattr(package, "__path__", []), f"{package.__name__}."):
        if not module.name.startswith("vsync.check.histories"):  # no page runs them, and they need asyncio
            yield module.name


def run_check_and_draw(directory):
    """Simulate a run, check its trace, then check, explain and draw a corrupted one. Return the picture."""
    from vsync.check.checker import check_events, check_file
    from vsync.check.explanations.explain import explanations
    from vsync.check.show.model import Model
    from vsync.check.show.svg import as_file
    from vsync.sim.campaign import run_campaign, written_run
    from vsync.sim.configuration import Configuration
    from vsync.traces.record import record_of

    trace = directory / "run.jsonl"
    written_run(Configuration(sites=3, processes=3, multicasts=6), 7, trace)
    assert check_file(trace).accepted
    assert run_campaign(range(2), cores=1, keep=directory).runs == 2

    lines = trace.read_text(encoding="utf-8").splitlines(keepends=True)
    delivery = next(number for number, line in enumerate(lines) if '"event":"deliver"' in line)
    trace.write_text("".join([*lines[:delivery], lines[delivery], *lines[delivery:]]), encoding="utf-8")
    _, record = record_of(trace)
    check_result = check_events(record.events)
    found = explanations(record, check_result)
    assert [each.guarantee for each in found] == ["NoDuplication"]
    model = Model(record, record.events, marked=[event.line for event in found[0].events])
    return as_file(model, "a run", found[0])


def main(packages):
    for subpackage in packages:
        for name in modules_of(subpackage):
            importlib.import_module(name)
    with tempfile.TemporaryDirectory() as directory:
        print(run_check_and_draw(Path(directory)))


if __name__ == "__main__":
    sys.meta_path.insert(0, OnlyWhatABrowserHas())
    for loaded in UNAVAILABLE & sys.modules.keys():
        del sys.modules[loaded]
    threading.Thread.start = no_thread
    main(sys.argv[1:])
