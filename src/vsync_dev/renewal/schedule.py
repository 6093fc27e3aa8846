"""Lists the work on some records, and does it: the quickest first, but each record after those that it is made from."""

import subprocess
import sys
import textwrap
from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from pathlib import Path
from typing import Final

import attrs

from vsync.cli.layout import counted
from vsync.errors import EngineError, InputError
from vsync.files.whole_files import whole_file

NAMES_MAX: Final = 4


@attrs.frozen(kw_only=True)
class Work:
    """Outdated parts of a record, which can be renewed without asking.

    Attributes:
        parts: Their names.
        seconds: An estimate of the processor time.
        run: Renews them. It raises InputError for a result that it must not store.
        advice: What to do if they are still outdated afterwards.
    """

    parts: tuple[str, ...]
    seconds: float
    run: Callable[[], None]
    advice: str = "The output above says why."


Finding = Work | str
"""A text is left to the contributor: it has a difference or an error, and says what to do."""


@attrs.frozen(kw_only=True)
class Record:
    """Something stored. `examine` finds what is outdated and writes nothing; `sources` are the records it reads."""

    name: str
    examine: Callable[[], Iterable[Finding]]
    sources: tuple["Record", ...] = ()


def renew(records: Sequence[Record]) -> bool:
    """Renew the records, print what is left to the contributor, and return whether all are current."""
    print(f"Examining {counted(len(records), 'kind')} of stored record, to list the work with its time.")
    found: dict[Record, list[Finding]] = {}
    for record in records:
        print(f"  {record.name}: ", end="", flush=True)
        found[record] = _examined(record)
        print("not current" if found[record] else "current")
    order = _in_order(found)
    _list({record: found[record] for record in order})
    renewed: list[Record] = []
    left: dict[Record, list[str]] = {}
    for record in order:
        findings = _examined(record) if set(record.sources) & set(renewed) else found[record]
        if _work_in(findings):
            renewed.append(record)
            findings = _after_work(record, findings)
        if findings:
            left[record] = [*map(_as_text, findings)]
    for record, texts in left.items():
        _show_left(record, texts)
    if done := [record.name for record in renewed if record not in left]:
        print(f"\nRenewed: {', '.join(done)}. Review the changes with `git diff`.")
    if left:
        print(f"\nNot current: {', '.join(record.name for record in left)}. Settle that, and run this script again.")
    else:
        print("These records are all current. The gate is `bash .ci/run`.")
    return not left


def command(*words: str) -> Callable[[], None]:
    """Return a function that runs `vsync` with these arguments.

    The exit code is ignored, since new counts also give 1. Whether it has worked shows in the record.
    """

    def run() -> None:
        print("$ vsync", *words)
        with subprocess.Popen([sys.executable, "-m", "vsync", *words]) as process:
            try:
                process.wait()
            except KeyboardInterrupt:
                process.wait()  # Ctrl-C has reached it too, and it has to end its TLC
                raise

    return run


def rewriting(texts: Mapping[Path, str]) -> Iterator[Work]:
    """Yield the work of giving these files these texts, unless they have them."""
    outdated = [path for path, text in texts.items() if not path.is_file() or path.read_text(encoding="utf-8") != text]

    def run() -> None:
        for path in outdated:
            store(path, texts[path].encode())

    if outdated:
        yield Work(parts=tuple(path.name for path in outdated), seconds=0, run=run)


def store(path: Path, content: bytes) -> None:
    """Replace a file, so that an interruption leaves either the old or the new one."""
    with whole_file(path) as temporary:
        temporary.write_bytes(content)


def _examined(record: Record) -> list[Finding]:
    try:
        return [*record.examine()]
    except (EngineError, InputError) as error:
        return [str(error)]


def _in_order(found: Mapping[Record, Sequence[Finding]]) -> list[Record]:
    waiting = sorted(found, key=lambda record: _seconds(found[record]))
    order = []
    while waiting:
        order.append(next(record for record in waiting if not set(record.sources) & set(waiting)))
        waiting.remove(order[-1])
    return order


def _list(found: Mapping[Record, Sequence[Finding]]) -> None:
    """Print the work. What is left to the contributor comes before it too, since it may make hours of work useless."""
    due = {record: work for record, findings in found.items() if (work := _work_in(findings))}
    if not due:
        return
    for record, findings in found.items():
        if texts := [each for each in findings if isinstance(each, str)]:
            _show_left(record, texts)
    print("\nTo renew, with the estimated processor time:")
    for record, work in due.items():
        parts = [part for each in work for part in each.parts]
        print(f"  {_duration(_seconds(work)):>7}  {record.name}: {_some(parts)}")
    print("Starting the tools and examining their results takes about a minute more.")
    print("You can stop with Ctrl-C, and continue with the same command.")


def _after_work(record: Record, findings: Sequence[Finding]) -> list[Finding]:
    """Do the work, and return what is outdated afterwards."""
    refusals: dict[tuple[str, ...], str] = {}
    for work in _work_in(findings):
        print(f"\n== {record.name}: {_some(work.parts)} ({_duration(work.seconds)})")
        try:
            work.run()
        except (EngineError, InputError) as error:
            print(error)
            refusals[work.parts] = str(error)
    return [refusals.get(each.parts, each) if isinstance(each, Work) else each for each in _examined(record)]


def _show_left(record: Record, texts: Sequence[str]) -> None:
    print(f"\nLeft to you, in {record.name}:")
    print(textwrap.indent("\n".join(texts), "  "))


def _as_text(finding: Finding) -> str:
    return finding if isinstance(finding, str) else f"Not renewed: {_some(finding.parts)}.\n{finding.advice}"


def _work_in(findings: Sequence[Finding]) -> list[Work]:
    return [each for each in findings if isinstance(each, Work)]


def _seconds(findings: Sequence[Finding]) -> float:
    return sum(work.seconds for work in _work_in(findings))


def _some(names: Sequence[str]) -> str:
    more = len(names) - NAMES_MAX
    return ", ".join(names[:NAMES_MAX]) + (f" and {more} more" if more > 0 else "")


def _duration(seconds: float) -> str:
    if seconds < 90:
        return f"{max(1, seconds):.0f} s"
    return f"{seconds / 60:.0f} min" if seconds < 90 * 60 else f"{seconds / 3600:.1f} h"
