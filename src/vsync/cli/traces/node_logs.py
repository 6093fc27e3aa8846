"""Finds the files `*.steps` that nodes write beside their traces, and merges those of each run for `check --spec`.

These files have the protocol steps that do not belong to one site: those of a node's lifecycle, of watermarks, and of
logged services. Their headers name no run, since the files continue through a restart of the whole cluster. So the
files in one folder are taken to belong together, and so are the files of folders whose traces belong together.
"""

import os
import tempfile
from collections.abc import Iterator, Sequence
from pathlib import Path

import attrs

from vsync.check.many_files import CheckedTrace, check_merged
from vsync.check.profiles import CheckOptions
from vsync.cli.layout import counted
from vsync.cli.traces.file_result import FileResult
from vsync.errors import InputError
from vsync.traces.files import without_copies
from vsync.traces.format import NoHeader


def node_steps(
    files: Sequence[Path], traces: Sequence[CheckedTrace], scratch: Path, options: CheckOptions
) -> Iterator[FileResult]:
    """Yield the merged files of each run. `traces` are the other files, which have been merged already."""
    own = CheckOptions(complete=options.complete, allowed=options.allowed)
    for run in _runs(without_copies(files), traces):
        folder = os.path.relpath(os.path.commonpath([path.absolute().parent for path in run]))
        name = f"{counted(len(run), 'file')} *.steps in {folder}"
        logs = [(str(path), path) for path in run]
        try:
            merged = check_merged(logs, own, Path(tempfile.mkdtemp(dir=scratch)), None)
        except InputError as error:
            merged = CheckedTrace(file=name, path=run[0], error=str(error), lacks_header=isinstance(error, NoHeader))
        yield FileResult(**attrs.asdict(attrs.evolve(merged, file=name), recurse=False), is_supplement=bool(traces))


def _runs(files: Sequence[Path], traces: Sequence[CheckedTrace]) -> list[list[Path]]:
    """Divide the files into runs."""
    together: dict[Path, frozenset[Path]] = {}
    for trace in traces:
        own = {Path(log).absolute().parent for log in trace.first_lines or [trace.file]}
        folders = frozenset(own.union(*(together.get(folder, ()) for folder in own)))
        together |= dict.fromkeys(folders, folders)
    runs: dict[object, list[Path]] = {}
    for path in files:
        folder = path.absolute().parent
        runs.setdefault(together.get(folder, folder), []).append(path)
    return list(runs.values())
