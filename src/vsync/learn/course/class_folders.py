"""Reads the folder with the submissions of a class, and works out which student each entry belongs to.

Learning platforms encode the student in an entry's name, so this module also detects the platform. Each entry belongs
to exactly one submission, or is listed as ignored, with the reason.
"""

from __future__ import annotations

import contextlib
import os
import re
import tempfile
from collections import defaultdict
from collections.abc import Sequence
from itertools import chain, count
from pathlib import Path
from typing import Final

import attrs

from vsync.errors import EngineError, InputError
from vsync.learn.course.copies import (
    ARCHIVE_SUFFIX,
    BadSubmission,
    Copier,
    check_not_of_the_host,
    folders_in,
    is_archive,
    is_copied,
    listing,
    members,
    readable,
    regular_files,
)
from vsync.learn.course.submissions import (
    NODE,
    SCRIPT,
    STORE,
    Kind,
    Rank,
    SeveralPrograms,
    Submission,
    names_in,
    unpack,
)

CANVAS: Final = "Canvas"
_PATTERNS: Final = {
    "Moodle": r"(?P<name>.+_\d+)_assignsubmission_[a-z]+_?(?P<file>.*)",
    "Blackboard": r"(?P<name>.+)_attempt_(?P<attempt>\d{4}(-\d\d){5})_?(?P<file>.*)",
    CANVAS: r"(?P<name>[^_]+)(_LATE|_late)?(?P<id>_\d+)_(?P<upload>\d+)_(?P<file>.+?)(-\d+)?(?P<suffix>\.\w+)?",
}
"""How learning platforms name the files and folders of a class: the student, and then the name that the file had."""


@attrs.define(kw_only=True)
class Roster:
    """What the folder of a class has.

    Attributes:
        platforms: The learning platforms by whose rules the names are read.
        submissions: Each by the name of its row.
        ignored: For each entry that is in no submission, the reason.
        undecided: The students who have a row for each program, since none of them has the better claim.
    """

    platforms: list[str] = attrs.field(factory=list)
    submissions: dict[str, Submission] = attrs.field(factory=dict)
    ignored: dict[Path, str] = attrs.field(factory=dict)
    undecided: list[str] = attrs.field(factory=list)

    def add(self, name: str, submission: Submission) -> None:
        """Add a row, with a number after its name if that is taken."""
        names = chain([readable(name)], (f"{readable(name)} ({number})" for number in count(2)))
        self.submissions[next(each for each in names if each not in self.submissions)] = submission


@attrs.frozen
class _Entry:
    """A file or folder of a class, with what its name says if a platform has made it."""

    path: Path
    student: str
    platform: str = ""
    file: str = ""  # the name that the student gave it
    attempt: str = ""
    upload: str = ""

    @property
    def may_be_program(self) -> bool:
        return self.path.is_dir() or is_archive(self.path) or NODE.accepts(self.file or self.path.name)


def entries_of(submission: Submission) -> list[Path]:
    """Return the entries of a class that make up a submission."""
    return [*submission.values()] if isinstance(submission, dict) else [submission]


def read_class(folder: Path, kind: Kind, *outputs: Path) -> Roster:
    """Return the submissions in a folder, except the grader's `outputs`. Raises InputError if it has none."""
    if not folder.is_dir():
        raise InputError(f"{folder} is neither a folder nor an archive: name one with a submission for each student")
    roster, entries = Roster(), []
    for path in sorted(folder.iterdir(), key=lambda path: (path.name.casefold(), path.name)):
        if os.path.realpath(path) in map(os.path.realpath, outputs):
            roster.ignored[path] = "the grader writes there"
        elif not is_copied(path.name):
            roster.ignored[path] = "the name is hidden, or one that tools use"
        else:
            entries.append(_entry(path))
    if not entries:
        raise InputError(f"{folder} has no submissions: put a folder, ZIP file or source file there for each student")
    by_student = defaultdict[str, list[_Entry]](list)
    for entry in entries:
        by_student[entry.student].append(entry)
    is_from_canvas = _is_from_canvas(entries)  # the other platforms put a word of their own into each name
    for own in by_student.values():
        platforms = {entry.platform for entry in own}
        if "" in platforms:
            _add_apart(roster, own)
        elif platforms == {CANVAS} and not is_from_canvas and _may_be_of_several(own, kind):
            _add_by_plain_names(roster, own)
        else:
            roster.platforms = sorted({*roster.platforms, *platforms})
            _add_together(roster, own, kind)
    return roster


def _entry(path: Path) -> _Entry:
    for platform, pattern in _PATTERNS.items():
        match = re.fullmatch(pattern, path.name)
        if match and (platform != CANVAS or path.is_file()):  # Canvas names no folders
            parts = defaultdict(str, match.groupdict(""))
            student, file = parts["name"] + parts["id"], parts["file"] + parts["suffix"]
            return _Entry(path, student, platform, file, parts["attempt"], parts["upload"])
    return _Entry(path, _plain_name(path))


def _plain_name(path: Path) -> str:
    """Return the student of an entry that no platform has named."""
    return path.name if path.is_dir() else path.stem.removesuffix(".tar")


def _is_from_canvas(entries: list[_Entry]) -> bool:
    """Whether the names are of several students, with a different number for each student and each upload.

    A teacher's `hw_1_01_ada.py` and `hw_1_02_bo.py` have the same form, but Canvas writes no zero before a number.
    """
    own = [entry for entry in entries if entry.platform == CANVAS]
    students = [student.split("_") for student in {entry.student for entry in own}]
    ids, uploads = [number for _, number in students], [entry.upload for entry in own]
    are_numbered = all(len({*each}) == len(each) for each in (ids, uploads))
    has_zero = any(number.startswith("0") for number in (*ids, *uploads))
    return len({name for name, _ in students}) > 1 and are_numbered and not has_zero


def _may_be_of_several(entries: list[_Entry], kind: Kind) -> bool:
    """Return whether these entries may come from several students, because more than one is a program.

    That is not assumed if exactly one program has a usual name, or if there is a single script that may run the others.
    """
    names = [entry.file for entry in _programs(entries, kind)]
    has_one_script = [entry.file for entry in entries].count(SCRIPT) == 1  # which may run any of the other files
    return len([name for name in names if name in kind.names] or names) > 1 and not has_one_script


def _programs(entries: list[_Entry], kind: Kind) -> list[_Entry]:
    """Return the uploads to Canvas that are programs by their content, whatever their student has called them."""
    own = (entry for entry in entries if entry.platform == CANVAS)
    return [entry for entry in own if _rank(entry.path, entry.path.name, kind) < Rank.SOURCE]


def _rank(file: Path, name: str, kind: Kind) -> Rank:
    """Return the rank of a file that has not been copied. An archive with code in it counts as a program."""
    if is_archive(file):
        has_code = any(kind.accepts(each) or ARCHIVE_SUFFIX.search(each.lower()) for each in names_in(file, kind))
        return Rank.HAS_WORD if has_code else Rank.NONE
    try:
        return kind.rank(file, Path(name)) if file.is_file() else Rank.NONE
    except OSError:  # grading reports that in this student's row
        return Rank.NONE


def _add_together(roster: Roster, entries: list[_Entry], kind: Kind) -> None:
    """Add one student's entries to the roster as one submission.

    Attempts before the latest one that may contain a program are ignored. If the grader could not choose among several
    programs, each gets its own row instead.
    """
    student = entries[0].student
    latest = max((entry.attempt for entry in entries if entry.may_be_program), default="")
    parts: dict[str, Path] = {}
    programs = _programs(entries, kind)
    # Of two files of one name, a program gets it, and otherwise the later one.
    for entry in sorted(entries, key=lambda entry: (entry not in programs, -int(entry.upload or 0))):
        if entry.attempt < latest:
            roster.ignored[entry.path] = "there is a later attempt"
        elif entry in programs and entry.file in kind.names and entry.file in parts:
            roster.ignored[entry.path] = f"there is a later upload of {entry.file}"
        else:
            is_free = entry.file and is_copied(entry.file) and entry.file not in parts
            parts[entry.file if is_free else entry.path.name] = entry.path
    if len(entries) == 1 and (entries[0].path.is_dir() or is_archive(entries[0].path)):
        roster.add(student, entries[0].path)
    elif _are_rivals(entries, parts, kind):
        roster.undecided.append(readable(student))  # they may be of several people, who must all get a grade
        _add_apart(roster, entries)
    else:
        roster.add(student, parts)


def _are_rivals(entries: list[_Entry], parts: dict[str, Path], kind: Kind) -> bool:
    """Whether several uploads to Canvas are programs, and the grader could not choose among them."""
    own = (entry for entry in entries if entry.platform == CANVAS)
    rivals = {entry.path for entry in own if _rank(entry.path, entry.file, kind) < Rank.SOURCE}
    if len(rivals) < 2:
        return False
    with tempfile.TemporaryDirectory(prefix="vsync-") as scratch:
        try:
            unpack({name: path for name, path in parts.items() if path in rivals}, Path(scratch), kind)
        except BadSubmission as error:
            return isinstance(error, SeveralPrograms)
    return False


def _add_apart(roster: Roster, entries: Sequence[_Entry]) -> None:
    """Add each of a student's entries that may be a program as a submission of its own.

    If no entry may be a program, the first one is added, so that the student still has a row.
    """
    graded = [entry for entry in entries if entry.may_be_program] or entries[:1]
    for entry in entries:
        if entry in graded:
            roster.add(entry.student if len(graded) == 1 else entry.path.name, entry.path)
        else:
            roster.ignored[entry.path] = "it is no folder, archive or source file"


def _add_by_plain_names(roster: Roster, entries: Sequence[_Entry]) -> None:
    """Give a row to each student among entries whose names only look like those of Canvas."""
    by_student = defaultdict[str, list[_Entry]](list)
    for entry in entries:
        by_student[_plain_name(entry.path)].append(attrs.evolve(entry, student=entry.path.name))
    for own in by_student.values():
        _add_apart(roster, own)


def unpack_class(archive: Path, target: Path) -> Path:
    """Extract the archive of a whole class, and return its folder. Raises InputError if it cannot be read."""
    copiers = defaultdict[str, Copier](Copier)
    try:
        files = [parts for parts, _, _ in members(archive)]
        top = {parts[0] for parts in files}
        usual = (*NODE.names, *STORE.names)
        is_wrapped = len(top) == 1 and all(len(parts) > 1 and parts[1] not in usual for parts in files)
        is_wrapped = is_wrapped and not _entry(target.joinpath(*top)).platform
        target.mkdir()
        for parts, file, mode in members(archive):
            with contextlib.suppress(BadSubmission):  # what is there exceeds the limit, and fails when it is graded
                copiers[parts[is_wrapped]].write(file, target.joinpath(*parts[is_wrapped:]), mode)
        # An entry of which nothing was copied, such as an empty folder, must get its row or be listed as ignored.
        for parts in listing(archive):
            inner = parts[1:] if is_wrapped and top == {*parts[:1]} else parts
            if inner and not (target / inner[0]).exists():
                (target / inner[0]).mkdir()
        for parts in folders_in(archive):
            inner = parts[1:] if is_wrapped and top == {*parts[:1]} else parts
            with contextlib.suppress(BadSubmission):
                if inner:
                    copiers[inner[0]].make_folder(target.joinpath(*inner))
    except Exception as error:  # each format of compression has errors of its own
        check_not_of_the_host(error)
        raise InputError(f"{archive} cannot be read ({error}): download it again, or extract it yourself") from None
    return target


def looks_like_a_class(source: Path, kind: Kind, reports: Path) -> bool:
    """Return whether a folder or an archive seems to hold the submissions of a class, rather than of one student.

    It does if several of its entries contain a program. But it counts as one student's if its top level has a program
    with a usual name, or the manual that `vsync assignment` writes.
    """
    with tempfile.TemporaryDirectory(prefix="vsync-") as scratch, contextlib.suppress(InputError, EngineError, OSError):
        folder = unpack_class(source, Path(scratch, "class")) if is_archive(source) else source
        if any((folder / name).is_file() for name in (*kind.names, "manual/students.md")):
            return False
        programs = 0
        for entry in folder.iterdir():
            if is_copied(entry.name) and entry.resolve() != reports.resolve():
                files = regular_files(entry) if entry.is_dir() else [entry]
                ranks = (_rank(file, str(file.relative_to(folder)), kind) for file in files)
                programs += any(rank <= Rank.HAS_WORD or rank == Rank.STARTER for rank in ranks)
        return programs > 1
    return False


def may_be_handed_in(file: Path, source: Path) -> bool:
    """Return whether a file is an archive, the `source` of a class, or in one of its submissions."""
    target = file.resolve()
    entries = (path for path in source.iterdir() if is_copied(path.name)) if source.is_dir() else [source]
    return is_archive(target) or any(target.is_relative_to(os.path.realpath(path)) for path in entries)
