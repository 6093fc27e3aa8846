"""Decides which files a command may replace. `whole_files` then does the writing.

A *named* file is one that the user has chosen, as with `-o page.html`. It is replaced, unless it is an input of the
command or the record of a run. It is easy to name a record by mistake. In `vsync check --junit logs/*.jsonl`, the shell
passes the first log as the name of the report, and the command never sees that log as an input.

Any other file is *unnamed*: vsync has chosen its name, as `show` does for its page, or the user has named only its
folder. An unnamed file is replaced only if its content shows that vsync wrote it for the same purpose. So a second
`vsync show logs/index.jsonl` replaces the `index.html` of the first, but never the user's own.
"""

from __future__ import annotations

import contextlib
import os
import re
from collections.abc import Callable, Iterable, Mapping
from pathlib import Path
from typing import Final

from vsync.errors import InputError
from vsync.files.whole_files import is_replaceable, write_files
from vsync.traces.files import has_node_steps, is_misnamed_trace, is_trace
from vsync.traces.headers import JOINED

IsOurs = Callable[[Path], bool]
"""A test of whether vsync wrote an existing file for the same purpose as the new one, and so may replace it."""

_HEAD_BYTES: Final = 4 << 20
"""How much of a file is read to recognize it. The header of a trace may have a whole scenario."""


def beginning_with(pattern: bytes) -> IsOurs:
    """Return a test for files whose content begins with a match of a regular expression."""

    def matches(path: Path) -> bool:
        with contextlib.suppress(OSError):
            if path.is_file():  # reading a pipe would wait
                with path.open("rb") as file:
                    return bool(re.match(pattern, file.read(_HEAD_BYTES)))
        return False

    return matches


def trace_of(source: str) -> IsOurs:
    """Return a test that recognizes a trace whose header field `source` begins with the given text.

    A trace that has since been minimised does not pass the test, because it counts as the user's work.
    """
    return beginning_with(rb'(?=.*"format":"vsync-trace")(?!.*"minimised":).*"source":"' + re.escape(source.encode()))


is_page: Final = beginning_with(
    rb"(?s)<!DOCTYPE html>\n.*\n<noscript>This page needs JavaScript\. A picture does not: vsync show"
)
is_picture: Final = beginning_with(rb'<svg class="vsync" xmlns=')
is_any_trace: Final = beginning_with(rb'.*"format":"vsync-trace"')
_is_merged: Final = beginning_with(rb'(?=.*"format":"vsync-trace").*"%b":' % JOINED.encode())
_is_journal_or_recording: Final = beginning_with(rb'vsync journal |\{"format":"vsync-(recording|history)"')


def nothing(path: Path) -> bool:
    """Return False.

    This is the `IsOurs` test for files that users edit, such as a starter, which must never be replaced.
    """
    return False


def check_unnamed(paths: Iterable[Path], is_ours: IsOurs, remedy: str) -> None:
    """Raise InputError if writing to `paths` would overwrite a file that vsync has not written, according to `is_ours`.

    Use this for files whose names the user has not chosen. `remedy` is the advice at the end of the error message.
    """
    others = [path for path in paths if _has_content(path) and not is_ours(path)]
    if others:
        more = f", and so would {len(others) - 1} more" if others[1:] else ""
        raise InputError(f"{others[0]} already exists and would be overwritten{more}: {remedy}")


def write_unnamed(files: Mapping[Path, bytes], is_ours: IsOurs, remedy: str, stale: Iterable[Path] = ()) -> list[Path]:
    """Write files whose names the user has not chosen, either all or none, and return the paths whose content has
    changed.

    An existing file is replaced only if `is_ours` recognizes it. The files in `stale` are deleted if `is_ours`
    recognizes them. Raises InputError as `check_unnamed` and `write_files` do.
    """
    changed = {path: content for path, content in files.items() if not _is_equal(path, content)}
    check_unnamed(changed, is_ours, remedy)
    write_files(changed, delete=[path for path in stale if path not in files and is_ours(path)])
    return [*changed]


def check_report(path: Path, traces: Iterable[Path] = ()) -> None:
    """Raise InputError if a report at `path` would overwrite the record of a run, or one of the command's `traces`."""
    if _is_record(path) or os.path.realpath(path) in map(os.path.realpath, traces):
        raise InputError(f"{path}: the report would overwrite a trace or a log. Choose another file.")


def check_derived_trace(path: Path, inputs: Iterable[Path]) -> None:
    """Raise InputError if a new trace at `path` would overwrite one of its `inputs`, or a file that is not a trace."""
    if any(_is_same_file(path, each) for each in inputs):
        raise InputError(f"{path}: the trace would overwrite a file from which it is made. Choose another file.")
    if _has_content(path) and is_replaceable(path) and not is_any_trace(path):
        raise InputError(f"{path}: the trace would overwrite a file that is no trace. Choose another, or delete it.")


def check_merged_trace(path: Path, logs: Iterable[Path]) -> None:
    """Raise InputError if a merged trace at `path` would overwrite one of `logs`, or any other record of a run.

    An earlier merged trace may be overwritten, unless it is among `logs`.
    """
    if any(_is_same_file(path, log) for log in logs) or (_is_record(path) and not _is_merged(path)):
        raise InputError(f"{path}: the merged trace would overwrite a log. Choose another file.")


def _is_record(path: Path) -> bool:
    """Whether a file is a trace, a history, a journal or a recording. No run can be recorded a second time."""
    real = Path(os.path.realpath(path))
    if not (_has_content(real) and real.is_file()):
        return False
    return is_trace(real) or has_node_steps(real) or is_misnamed_trace(real) or _is_journal_or_recording(real)


def _has_content(path: Path) -> bool:
    """Whether there is anything other than an empty file. A link counts even if it leads nowhere."""
    return os.path.getsize(path) > 0 if os.path.isfile(path) else os.path.lexists(path)


def _is_equal(path: Path, content: bytes) -> bool:
    with contextlib.suppress(OSError):
        return path.is_file() and path.stat().st_size == len(content) and path.read_bytes() == content
    return False


def _is_same_file(one: Path, other: Path) -> bool:
    return os.path.isfile(one) and os.path.isfile(other) and one.samefile(other)
