"""Reads files as people save them: compressed, in UTF-16, with a byte-order mark, or with misspelt event names."""

import codecs
import contextlib
import os
import re
import sys
from collections.abc import Collection, Iterable, Iterator
from functools import partial
from pathlib import Path
from typing import BinaryIO, Final

from vsync.errors import InputError
from vsync.files.folders import files_below
from vsync.files.text_files import utf8_text
from vsync.traces.decoding import as_utf8, unreadable
from vsync.traces.limits import LINE_BYTES_MAX, SHORTEN_IT

MARK: Final = codecs.BOM_UTF8
SUFFIXES: Final = (".jsonl", ".jsonl.gz", ".jsonl.zst", ".jsonl.bz2", ".jsonl.xz")
"""The suffixes of trace files, in lower case."""
INFLECTED: Final = re.compile(r"s|es|d|ed|ing|y")
IRREGULAR: Final = {"left": "leave"}
LETTERS_MIN: Final = 6
"""The minimum length of a word for which typos are detected."""


@contextlib.contextmanager
def opened(path: Path | str, *, may_be_cut: bool = False) -> Iterator[BinaryIO]:
    """Opens a file as a binary stream in UTF-8, decompressing it and converting UTF-16 if necessary.

    With `may_be_cut`, truncated compressed data is not an error.
    """
    with open(path, "rb") as stream:
        yield as_utf8(stream, str(path), may_be_cut=may_be_cut)


def limited_lines(stream: BinaryIO, name: str) -> Iterator[bytes]:
    """Yields the lines of a stream. Raises InputError at one that is longer than `LINE_BYTES_MAX`."""
    for number, line in enumerate(iter(partial(stream.readline, LINE_BYTES_MAX + 1), b""), start=1):
        if len(line) > LINE_BYTES_MAX:
            problem = f"the line is longer than {LINE_BYTES_MAX} bytes"
            raise InputError(f"{name}: line {number}: {problem}: if the file is not damaged, {SHORTEN_IT}")
        yield line


def whole_text(path: Path | str, bytes_max: int, what: str, remedy: str) -> str:
    """Returns the text of a small file. Raises FileNotFoundError, or InputError if it is too large or unreadable."""
    try:
        with opened(path) as file:
            data = file.read(bytes_max + 1)
        if len(data) > bytes_max:
            raise InputError(
                f"{path}: the {what} is larger than the limit of {bytes_max:,} bytes: if it is the right file, {remedy}"
            )
        return utf8_text(data, strict=True)
    except FileNotFoundError:
        raise
    except unreadable() as problem:
        reason = "it is not UTF-8" if isinstance(problem, UnicodeError) else getattr(problem, "strerror", None)
        raise InputError(f"{path}: cannot read the {what}: {reason or problem}") from problem


@contextlib.contextmanager
def rereadable(path: Path | str) -> Iterator[Path]:
    """Provides the path of a file with the content of `path` that can be read more than once.

    A regular file is used as it is. A pipe, or standard input ("-"), is copied to a temporary file.
    """
    name, path = str(path), Path(path)
    if name != "-" and (os.path.isfile(path) or os.path.isdir(path) or not os.path.exists(path)):
        yield path
        return
    import shutil  # only here: with what they import, these take more than a megabyte
    import tempfile

    with tempfile.TemporaryDirectory(prefix="vsync-") as directory:
        kept = Path(directory) / "input.jsonl"
        with (
            kept.open("wb") as copy,
            contextlib.nullcontext(sys.stdin.buffer) if name == "-" else path.open("rb") as pipe,
        ):
            shutil.copyfileobj(pipe, copy)
        try:
            yield kept
        except InputError as error:
            error.args = (str(error).replace(str(kept), "standard input" if name == "-" else name),)
            raise


def candidates_in(folder: Path) -> list[Path]:
    """Returns all files in and below a folder, as candidates for traces.

    Hidden folders count, as tools put logs there.
    """
    return files_below(folder, hidden=True)


def is_trace(path: Path) -> bool:
    """Returns whether `path` is a file with the suffix of a trace, such as `.jsonl.gz`.

    A broken link counts too, so that it causes an error instead of being skipped silently.
    """
    return path.name.lower().endswith(SUFFIXES) and is_file_or_broken_link(path)


def has_node_steps(path: Path) -> bool:
    """Returns whether `path` is a `.steps` file, which may be compressed.

    In such a file, a node records the protocol steps that belong to none of its sites (incarnations).
    """
    names = tuple(suffix.replace(".jsonl", ".steps") for suffix in SUFFIXES if ".jsonl" in suffix)
    return path.name.lower().endswith(names) and is_file_or_broken_link(path)


def without_copies(paths: Iterable[Path]) -> list[Path]:
    """Returns the log files in `paths`, without the duplicates and extra files that copying a folder can add.

    macOS's metadata files `._NAME` are dropped. So is a file whose lines are all repeated at the beginning of another
    file. Only files in the same folder are compared, and only if their names differ just in the compression, or both
    are `*.steps` files.
    """
    alike: dict[object, list[Path]] = {}
    for path in paths:
        if path.name.startswith("._"):
            continue
        name = path.name if path.suffix.lower() in (".jsonl", ".steps") else path.stem
        kept = alike.setdefault((path.parent, "" if has_node_steps(path) else name), [])
        if not any(_continues(other, path) for other in kept):
            kept[:] = [*(other for other in kept if not _continues(path, other)), path]
    return sorted(path for kept in alike.values() for path in kept)


def _continues(whole: Path, part: Path) -> bool:
    """Returns whether the file `whole` begins with all the lines of the file `part`, which must have more than a
    header.
    """
    with (
        contextlib.suppress(InputError, *unreadable()),
        opened(whole, may_be_cut=True) as longer,
        opened(part, may_be_cut=True) as shorter,
    ):
        lines, count = limited_lines(longer, str(whole)), 0
        for line in limited_lines(shorter, str(part)):
            if not next(lines, b"").removeprefix(MARK).startswith(line.removeprefix(MARK).rstrip()):
                return False
            count += 1
        return count > 1  # different logs have the same header
    return False


def is_file_or_broken_link(path: Path) -> bool:
    """Returns whether a directory's entry is a regular file, or a link whose target is missing."""
    return path.is_file() or not path.exists()


def is_misnamed_trace(path: Path) -> bool:
    """Returns whether a file seems to be a trace although its name lacks a trace's suffix.

    That is so if the file begins with a trace's header, or has a name such as `a.jsonl.1`, as logrotate gives it.
    """
    if is_trace(path) or path.name.startswith(".") or has_node_steps(path) or not path.is_file():
        return False
    if re.search(r"\.jsonl[.-]\d", path.name.lower()):
        return True
    with contextlib.suppress(InputError, *unreadable()), opened(path, may_be_cut=True) as file:
        lines = (line.removeprefix(MARK).strip() for line in iter(partial(file.readline, 1 << 16), b""))
        return bool(re.match(rb'\{.*"format"\s*:\s*"vsync-trace"', next(filter(None, lines), b"")))
    return False


def plain(word: str, known: Collection[str]) -> str:
    """Returns the known word that differs from `word` only in case or surrounding spaces, else `word`."""
    lower = word.strip().lower()
    return lower if lower in known else word


def mistyped(word: str, known: Iterable[str]) -> str:
    """Returns the word in `known` of which `word` is a typo, as `multicats` is of `multicast`, or "" if there is none.

    Short known words are ignored, and so are those that `word` contains, because `word` may then really be a different
    word.
    """
    from difflib import get_close_matches

    lower = word.strip().lower()
    alike = [each for each in known if len(each) >= LETTERS_MIN and each not in lower]
    return next(iter(get_close_matches(lower, alike, 1, cutoff=0.85)), "")


def meant_by(word: str, known: Collection[str]) -> str:
    """Returns the word in `known` of which `word` is an inflection, as `delivered` is of `deliver`, or "" if there is
    none.
    """
    lower = word.strip().lower()
    regular = next((each for each in known if lower.startswith(each) and INFLECTED.fullmatch(lower, len(each))), "")
    return regular or IRREGULAR.get(lower, "")
