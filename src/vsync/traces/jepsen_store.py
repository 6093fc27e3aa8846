"""Finds the client histories in folders, and knows the store folder of Jepsen and Maelstrom.

    store/TEST/TIME/                    one run, to which the links `latest` and `current` may lead
        history.edn, history.txt        its history, twice; they are written when the run has ended
        jepsen.log                      the history again, among other lines; it is written while the run goes on
        results.edn                     what Jepsen's checkers have found
        independent/KEY/history.edn     the part of the history for one key, beside its own results.edn
        ...                             pictures, the logs of the nodes, and the whole test in a binary format

`vsync.check.histories.jepsen` reads and checks the histories.
"""

import contextlib
import re
from collections import deque
from collections.abc import Iterable, Iterator
from pathlib import Path
from typing import Final

import attrs

from vsync.errors import InputError
from vsync.traces.decoding import unreadable
from vsync.traces.files import candidates_in, is_file_or_broken_link, is_trace, limited_lines, opened

HISTORY_NAMES: Final = ("history.edn", "history.json", "history.txt", "jepsen.log")
"""The files that have the history of a run, with the best first."""
_COMPRESSED: Final = ("", ".gz", ".zst", ".bz2", ".xz")
_ONLY_IN_RUNS: Final = ("results.edn", "jepsen.log", "test.jepsen", "test.fressian")
_INDEPENDENT: Final = "independent"
_SNIFFED_BYTES: Final = 1 << 16
_OF_JEPSEN: Final = re.compile(
    rb':type[\s,]+:invoke|"type"\s*:\s*":?invoke"|\d\s+:invoke\s|\bjepsen\.(?:core|cli)\b'
    rb'|:process[\s,]+:nemesis|"process"\s*:\s*":?nemesis"|:nemesis\s+:info\s'
)
_RESULT_KEY: Final = re.compile(rb":[a-z][a-z-]*+")
_STATISTICS: Final = re.compile(rb":stats\s+\{[^{}]*?:count (\d{1,18})\b")
_STATISTICS_LINES_MAX: Final = 8
_OUTERMOST_VERDICT: Final = re.compile(rb"^[{ ]:valid\? (true|false)|^\{.*:valid\? (true|false)\}\s*$")


@attrs.frozen(kw_only=True)
class Run:
    """What the other files of a Jepsen run say about a history. All fields are empty if it is not in a run's folder.

    Attributes:
        test: The name of the test.
        has_keys: Whether the test has independent keys.
        result_keys: The keywords in `results.edn`, which show what checkers Jepsen has run.
        is_valid: The verdict of all those checkers together, if they have one.
        completions: How many operations of clients have ended, according to the statistics in `results.edn`.
        copies: The other files that have the same history.
    """

    test: str = ""
    has_keys: bool = False
    result_keys: frozenset[str] = frozenset()
    is_valid: bool | None = None
    completions: int = 0
    copies: tuple[Path, ...] = ()


def run_of(history: Path) -> Run:
    """Reads what the other files in a Jepsen history's folder, such as `results.edn`, say about its run."""
    folder = history.parent.resolve()
    if not history.name.startswith(HISTORY_NAMES) or not _is_run(folder):
        return Run()
    keys: set[bytes] = set()
    is_valid, completions = None, 0
    recent = deque[bytes](maxlen=_STATISTICS_LINES_MAX)  # the statistics are printed with one field on each line
    results = next(_files_named(folder, ["results.edn"]), folder / "results.edn")
    # The results only help to choose the checker, so a run whose analysis was interrupted can do without.
    with contextlib.suppress(InputError, *unreadable()), opened(results) as file:
        for line in limited_lines(file, "results.edn"):
            keys.update(_RESULT_KEY.findall(line))
            if verdict := _OUTERMOST_VERDICT.match(line):
                is_valid = b"true" in verdict.groups()
            recent.append(line)
            if b":count " in line and (statistics := _STATISTICS.search(b"".join(recent))):
                completions = max(completions, int(statistics[1]))
    return Run(
        test=folder.parent.name,
        has_keys=(folder / _INDEPENDENT).is_dir(),
        result_keys=frozenset(key.decode() for key in keys),
        is_valid=is_valid,
        completions=completions,
        copies=tuple(each for each in _files_named(folder, HISTORY_NAMES) if each.name != history.name),
    )


def histories_in(folder: Path) -> list[Path]:
    """Returns the paths of the client histories in and below a folder.

    Each Jepsen run contributes one history file. A run without such a file contributes its folder, so that the run does
    not pass unnoticed.

    Files outside any run are included too, unless they are hidden. If there is at least one run, such files are
    included only if they begin like histories.
    """
    of_runs, others, seen = [], [], set()
    folders, links = [folder], list[Path]()
    while folders or links:
        current = (folders or links).pop()  # links come last, so that a run keeps its own name
        if current.resolve() in seen:
            continue
        seen.add(current.resolve())
        if not _is_run(current):
            for entry in _visible(current):
                if entry.is_dir():
                    (links if entry.is_symlink() else folders).append(entry)
                elif is_file_or_broken_link(entry):
                    others.append(entry)
        elif history := next(_files_named(current, HISTORY_NAMES), None):
            of_runs.append(history)
        elif (current / _INDEPENDENT).is_dir():
            folders.append(current / _INDEPENDENT)
        else:
            of_runs.append(current)
    if of_runs:
        others = [each for each in others if is_of_jepsen(each) or b'"vsync-history"' in _start_of(each)]
    return sorted(of_runs + others)


def is_of_jepsen(path: Path) -> bool:
    """Returns whether a file or a folder is the output of Jepsen.

    A file is recognized by its beginning. A folder counts if it contains such output, and no vsync trace.
    """
    if not path.is_dir():
        start = _start_of(path)
        # An empty history shows what it is only by its name.
        is_named_so = path.name.startswith("history.edn") and path.is_file()
        return (is_named_so or bool(_OF_JEPSEN.search(start))) and b'"vsync-' not in start.lstrip().partition(b"\n")[0]
    if any(is_trace(each) and b'"vsync-trace"' in _start_of(each) for each in candidates_in(path)):
        return False
    return any(each.is_dir() or _is_run(each.parent) or is_of_jepsen(each) for each in histories_in(path))


def _is_run(folder: Path) -> bool:
    return any(_files_named(folder, _ONLY_IN_RUNS))


def _files_named(folder: Path, names: Iterable[str]) -> Iterator[Path]:
    """Yields the files in `folder` that have one of the `names`, with or without a suffix for compression."""
    return filter(Path.is_file, (folder / f"{name}{suffix}" for name in names for suffix in _COMPRESSED))


def _visible(folder: Path) -> Iterator[Path]:
    return (entry for entry in sorted(folder.iterdir()) if not entry.name.startswith("."))


def _start_of(path: Path) -> bytes:
    if path.is_file():  # what is read from a pipe would be gone
        with contextlib.suppress(InputError, *unreadable()), opened(path, may_be_cut=True) as file:
            return file.read(_SNIFFED_BYTES)
    return b""
