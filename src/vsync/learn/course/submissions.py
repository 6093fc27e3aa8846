"""Submissions as students hand them in: folders, archives or single files. Each is graded in a copy."""

from __future__ import annotations

import contextlib
import os
import re
import shutil
import stat
import sys
import tarfile
import tempfile
import zipfile
from collections import defaultdict
from collections.abc import Container, Iterator
from itertools import chain, count
from pathlib import Path
from typing import IO, Final, NamedTuple

from vsync.errors import InputError

BYTES_MAX: Final = 100 << 20
FILES_MAX: Final = 5_000
STORE_FILE: Final = "store.py"
REPORT_FOLDER: Final = "grade-report"
_IGNORED: Final = {"__MACOSX", "__pycache__", "venv", "target", "Thumbs.db", "desktop.ini", REPORT_FOLDER}
_LIBRARIES: Final = {"node_modules", "site-packages"}
_ARCHIVE: Final = re.compile(r"\.(zip|tar|tgz|tar(-\d+)?\.(gz|bz2|xz))$")  # Canvas numbers a second upload: a.tar-1.gz
_SINGLE_FILES: Final = {".py": "node.py", ".go": "node.go", ".js": "node.js", ".cjs": "node.cjs"}
_PROGRAMS: Final = ("run.sh", "node.py", "node.go", "node.cjs", "node.js")
_ZIP_UTF8_FLAG: Final = 1 << 11
_NODE_WORD: Final = b"init_ok"  # every node answers its first input with this
_STORE_WORD: Final = b"class Client"  # every solution of the store defines this
_MOODLE: Final = re.compile(r"(?P<student>.+_\d+)_assignsubmission_[a-z]+_?(?P<file>.*)")
_BLACKBOARD: Final = re.compile(r"(?P<student>.+)_attempt_(?P<time>\d{4}(-\d\d){5})_?(?P<file>.*)")
_CANVAS: Final = r"(?P<student>[^_]+)(_LATE|_late)?(?P<id>_\d+)_\d+_(?P<file>.+?)(-\d+)?"
_DOWNLOADED: Final = (_MOODLE, _BLACKBOARD, re.compile(rf"{_CANVAS}(?P<suffix>\.\w+)"))
"""How learning platforms name the files and folders of a class: the student, and then the name that the file had."""

Submission = Path | dict[str, Path]
"""A folder, archive or file; or several of them, each by the name that it gets in the copy."""


class BadSubmission(Exception):
    """A submission cannot be run, which is the student's concern and not the teacher's."""


class MissingCompiler(BadSubmission):
    """A submission is in a language that this host cannot run."""


class Program(NamedTuple):
    """The commands that build and run a submission in its folder."""

    build: tuple[str, ...]
    run: tuple[str, ...]

    def with_names(self, names: dict[str, str]) -> Program:
        """Return the commands for a folder in which these files have other names."""
        words = {f"{at}{old}": f"{at}{readable(new)}" for old, new in names.items() for at in ("", "./")}
        return Program(*(tuple(words.get(word, word) for word in command) for command in self))


def submissions_in(folder: Path, *but: Path) -> dict[str, Submission]:
    """Return the submissions of a class by name: all in its folder, `but` these. Raises InputError if there is none."""
    others = {path.resolve() for path in but}
    if not folder.is_dir():
        raise InputError(f"{folder} is neither a folder nor an archive: name one with a submission for each student")
    entries = sorted(
        (path for path in folder.iterdir() if _counts(path.name) and path.resolve() not in others),
        key=lambda path: (path.name.casefold(), path.name),
    )
    if not entries:
        raise InputError(f"{folder} has no submissions: put a folder, ZIP file or source file there for each student")
    by_student = defaultdict[str, list[Path]](list)
    for path in entries:
        by_student[_student_and_file(path)[0]].append(path)
    found: dict[str, Submission] = {}
    for student, paths in by_student.items():
        for name, submission in _submissions_of(student, paths):
            names = chain([readable(name)], (f"{readable(name)} ({number})" for number in count(2)))
            found[next(each for each in names if each not in found)] = submission
    return found


def looks_like_a_class(source: Path, reports: Path) -> bool:
    """Return whether a folder or an archive has no program of its own, but several entries that have one."""
    with tempfile.TemporaryDirectory(prefix="vsync-") as scratch, contextlib.suppress(InputError, OSError):
        folder = unpack_class(source, Path(scratch, "class")) if is_archive(source) else source
        names = (*_PROGRAMS, STORE_FILE)
        if any((folder / name).is_file() for name in names):
            return False
        programs = 0
        for entry in folder.iterdir():
            if _counts(entry.name) and entry.resolve() != reports.resolve():
                files = regular_files(entry) if entry.is_dir() else [entry]
                programs += any(file.name in names or _is_starter(file) or _is_whole_program(file) for file in files)
        return programs > 1
    return False


def may_be_handed_in(file: Path, source: Path) -> bool:
    """Return whether a file is an archive, the `source` of a class, or in one of its submissions."""
    target = file.resolve()
    entries = (path for path in source.iterdir() if _counts(path.name)) if source.is_dir() else [source]
    return is_archive(target) or any(target.is_relative_to(os.path.realpath(path)) for path in entries)


def _student_and_file(path: Path) -> tuple[str, str | None]:
    """Return whose a file of a class is and, if a learning platform has renamed it, what it was called."""
    for pattern in (*_DOWNLOADED, _CANVAS) if path.is_file() else _DOWNLOADED:  # Canvas names no folders
        if match := re.fullmatch(pattern, path.name):
            parts = defaultdict(str, match.groupdict(""))
            return parts["student"] + parts["id"], parts["file"] + parts["suffix"]
    return path.name if path.is_dir() else path.stem.removesuffix(".tar"), None


def _submissions_of(student: str, paths: list[Path]) -> list[tuple[str, Submission]]:
    """Files of one name are one submission, such as a program and a report, unless each could be a program."""
    if all(_student_and_file(path)[1] is not None for path in paths) and not _only_look_like_canvas(paths):
        parts: dict[str, Path] = {}
        for path in _latest_attempt(paths):
            name = _student_and_file(path)[1]
            parts[name if name and _counts(name) and name not in parts else path.name] = path
        return [(student, parts if len(paths) > 1 else paths[0])]
    programs = [path for path in paths if _may_be_program(path)] or paths[:1]
    return [(student if len(programs) == 1 else path.name, path) for path in programs]


def _only_look_like_canvas(paths: list[Path]) -> bool:
    """Whether these files are named like one student's upload to Canvas, but are several programs.

    Canvas puts no word of its own into a name, so a teacher's `hw_1_01_ada.py` and `hw_1_02_bo.py` match as well.
    Grading them as one submission would leave one of the two students without a grade.
    """
    if any(pattern.fullmatch(path.name) for pattern in (_MOODLE, _BLACKBOARD) for path in paths):
        return False
    names = {path: _student_and_file(path)[1] for path in paths}
    if list(names.values()).count("run.sh") == 1:  # a script may run any of the other files
        return False
    programs = [path for path in paths if _is_whole_program(path)]
    well_named = [path for path in programs if names[path] in (*_PROGRAMS, STORE_FILE)]
    return len(well_named or programs) > 1


def _is_whole_program(path: Path) -> bool:
    """Whether a file could be graded by itself, unlike a report, an untouched starter or a module of a program."""
    if path.is_dir():
        return True
    if is_archive(path):
        try:
            return _has_code(path) or any(_ARCHIVE.search(parts[-1].lower()) for parts, _, _ in _members(path))
        except Exception:  # a damaged archive gets a row of its own, which says so
            return True
    try:
        is_own_source = _is_source(path) and not _is_starter(path)
        return is_own_source and any(word in path.read_bytes() for word in (_NODE_WORD, _STORE_WORD))
    except OSError:  # grading reports that in this student's row
        return False


def _latest_attempt(paths: list[Path]) -> list[Path]:
    """Leave out a student's files from before the latest attempt that may have a program."""
    times = {path: match["time"] if (match := _BLACKBOARD.fullmatch(path.name)) else "" for path in paths}
    programs = (path for path in paths if _may_be_program(path) or _student_and_file(path)[1] in _PROGRAMS)
    latest = max((times[path] for path in programs), default="")
    return [path for path in paths if times[path] >= latest]


def _may_be_program(path: Path) -> bool:
    return path.is_dir() or is_archive(path) or _is_source(path)


def unpack_class(archive: Path, target: Path) -> Path:
    """Extract the archive of a whole class, and return its folder. Raises InputError if it cannot be read."""
    copiers = defaultdict[str, _Copier](_Copier)
    try:
        members = [parts for parts, _, _ in _members(archive)]
        top = {parts[0] for parts in members}
        programs = (*_PROGRAMS, STORE_FILE)
        is_wrapped = len(top) == 1 and all(len(parts) > 1 and parts[1] not in programs for parts in members)
        is_wrapped = is_wrapped and _student_and_file(Path(*top))[1] is None
        target.mkdir()
        for parts, file, mode in _members(archive):
            with contextlib.suppress(BadSubmission):  # what is there exceeds the limit, and fails when it is graded
                copiers[parts[is_wrapped]].write(file, target.joinpath(*parts[is_wrapped:]), mode)
    except Exception as error:  # each format of compression has errors of its own
        raise InputError(f"{archive} cannot be read ({error}): download it again, or extract it yourself") from None
    return target


def readable(text: str) -> str:
    """Return a text with file names as valid Unicode. Bytes that are not UTF-8 are read as Windows writes them."""
    return re.sub("[\udc80-\udcff]+", lambda found: os.fsencode(found[0]).decode("cp1252", errors="replace"), text)


def unpack(
    source: Submission,
    target: Path,
    *,
    is_in_python: bool,
    renamed: dict[str, str] | None = None,
    origins: dict[Path, str] | None = None,
) -> Path:
    """Copy a submission, and return the folder of the copy that has its program. Raises BadSubmission.

    If the program has another name in the copy, `renamed` gets an entry from that name to the student's. `origins`
    gets the place in the submission of each file of the copy, such as `work/mine.py in week1.zip`.
    """
    renamed = {} if renamed is None else renamed
    origins = {} if origins is None else origins
    wanted = (STORE_FILE,) if is_in_python else _PROGRAMS
    try:
        origins.update(_copy(source, target, wanted, renamed))
        _name_the_program(target, wanted, renamed, origins)
    except BadSubmission:
        raise
    except Exception as error:  # whatever a damaged archive raises, the other students must get their grades
        raise BadSubmission(f"the submission cannot be read: {getattr(error, 'strerror', None) or error}") from None
    match _folders_with(wanted, target):
        case [folder]:
            return folder
        case []:
            found = sorted(path.name for path in _own_files(target) if path.suffix != ".md")
            among = f" among {', '.join(found[:5])}{', ...' * (len(found) > 5)}" if found else ""
            raise BadSubmission(f"there is no program{among}: add a file named {' or '.join(wanted)}")
        case several:
            names = ", ".join(str(folder.relative_to(target)) for folder in several)
            raise BadSubmission(f"there are programs in several folders ({names}): keep only one")


def _copy(source: Submission, target: Path, wanted: tuple[str, ...], renamed: dict[str, str]) -> dict[Path, str]:
    """Copy a submission, and return where each file has come from."""
    copier = _Copier()
    if isinstance(source, dict):
        for name, path in source.items():
            copier.copy(path, target / name, path.name)
    elif source.is_dir():
        copier.copy(source, target, "")
    elif is_archive(source):
        copier.extract(source, target, source.name)
    elif _is_source(source):
        name = STORE_FILE if STORE_FILE in wanted else _SINGLE_FILES[source.suffix.lower()]
        copier.copy(source, target / name, source.name)
        renamed[name] = _student_and_file(source)[1] or source.name
    else:
        raise BadSubmission(f"{source.name} is neither a source file nor a ZIP or tar file: hand in one of those")
    # Beside a program, an archive is a backup. Otherwise it is what the student has uploaded.
    own = {path for path in _own_files(target) if not _is_starter(path)}
    if not any(path.name.lower() in wanted or _reads_like_a_program(path, wanted) for path in own):
        archives = [*filter(is_archive, own)]
        if len(archives) > 1:  # such as the code and a report
            archives = [*filter(_has_code, archives)]
        if len(archives) == 1:
            copier.extract(archives[0], target, copier.origins[archives[0]], keep=own)
    return copier.origins


def _has_code(archive: Path) -> bool:
    files = (Path(parts[-1].lower()) for parts, _, _ in _members(archive))
    return any(file.suffix in _SINGLE_FILES or file.name in _PROGRAMS for file in files)


def _own_files(top: Path) -> list[Path]:
    """Return the files of a copy, except those of installed libraries, among which there often is a `node.js`."""
    return [path for path in top.rglob("*") if path.is_file() and _LIBRARIES.isdisjoint(path.relative_to(top).parts)]


def _reads_like_a_program(path: Path, wanted: tuple[str, ...]) -> bool:
    if STORE_FILE in wanted:
        return path.suffix == ".py" and _STORE_WORD in path.read_bytes()
    return _is_source(path) and _NODE_WORD in path.read_bytes()


def _name_the_program(top: Path, wanted: tuple[str, ...], renamed: dict[str, str], origins: dict[Path, str]) -> None:
    """Remove untouched starters beside a solution, and give a solution of another name the one that is wanted."""
    if "run.sh" in wanted and (scripts := _folders_with(("run.sh",), top)):
        # A script may run any file, so nothing is renamed. But a starter nearer to the top would be graded.
        for path in [*top.rglob("node.*")]:
            if len(path.parent.parts) < len(scripts[0].parts) and _is_starter(path):
                path.unlink()
        return
    sources = [path for path in _own_files(top) if _is_source(path) and (path.suffix == ".py" or "node.py" in wanted)]
    starters = [*filter(_is_starter, sources)]
    own = [path for path in sources if path not in starters]
    named = [path for path in own if path.name in wanted]
    if not named:
        named = [path for path in own if path.name.lower() in wanted] or (
            own if len(own) == 1 and not starters else [path for path in own if _reads_like_a_program(path, wanted)]
        )
        if len(named) != 1:
            return
    for path in starters:
        path.unlink()
    if (program := named[0]).name not in wanted:
        name = STORE_FILE if STORE_FILE in wanted else _SINGLE_FILES[program.suffix.lower()]
        program.rename(program.with_name(name))
        renamed[name] = program.name
        origins[program.with_name(name)] = origins[program]


def _is_source(path: Path) -> bool:
    return path.suffix.lower() in _SINGLE_FILES and path.is_file()


def _is_starter(path: Path) -> bool:
    starters = Path(__file__).with_name("starters").glob("*.txt")
    return path.is_file() and path.read_bytes().split() in (each.read_bytes().split() for each in starters)


def main_file(folder: Path, *, is_in_python: bool) -> Path:
    """Return the file of a copy that is graded."""
    names = (STORE_FILE,) if is_in_python else _PROGRAMS
    return next(folder / name for name in names if (folder / name).is_file())


def program_in(folder: Path) -> Program:
    """Return how to build and run the program of a copy. Raises MissingCompiler."""
    name = main_file(folder, is_in_python=False).name
    if name == "run.sh":
        for script in (folder / "build.sh", folder / "run.sh"):
            if script.is_file():  # as an editor on Windows may have saved it
                script.write_bytes(script.read_bytes().removeprefix(b"\xef\xbb\xbf").replace(b"\r\n", b"\n"))
        return Program(("bash", "build.sh") if (folder / "build.sh").is_file() else (), ("bash", "run.sh"))
    if name == "node.py":
        return Program((), (sys.executable, "node.py"))
    if name == "node.go":
        files = sorted(f"./{path.name}" for path in folder.glob("*.go") if not path.name.endswith("_test.go"))
        sources = ["."] if (folder / "go.mod").is_file() else files
        return Program((_installed("go", "Go"), "build", "-o", "node.bin", *sources), ("./node.bin",))
    return Program((), (_installed("node", "Node.js"), name))


def _installed(command: str, language: str) -> str:
    if not shutil.which(command):
        raise MissingCompiler(f"the program needs {language}, but this host has no command {command}")
    return command


def _counts(name: str) -> bool:
    return not name.startswith(".") and name not in _IGNORED


def is_archive(path: Path) -> bool:
    return bool(_ARCHIVE.search(path.name.lower())) and path.is_file()


def _folders_with(names: tuple[str, ...], top: Path) -> list[Path]:
    """Return the folders nearest to the top that have a file with one of these names."""
    found = {path.parent for path in _own_files(top) if path.name in names}
    return sorted(folder for folder in found if len(folder.parts) == min(len(each.parts) for each in found))


class _Copier:
    """Copies regular files, within the limits. Links are not followed, since they may point at other students' work."""

    def __init__(self) -> None:
        self._files = self._bytes = 0
        self.origins: dict[Path, str] = {}

    def copy(self, source: Path, target: Path, origin: str) -> None:
        for path in regular_files(source) if source.is_dir() else [source]:
            inner = path.relative_to(source)
            with path.open("rb") as file:
                self.write(file, target / inner, path.stat().st_mode)
            self.origins[target / inner] = str(origin / inner)

    def extract(self, source: Path, target: Path, origin: str, keep: Container[Path] = ()) -> None:
        for parts, file, mode in _members(source):
            path = target.joinpath(*parts)
            if path not in keep:
                self.write(file, path, mode)
                self.origins[path] = f"{'/'.join(parts)} in {origin}"

    def write(self, file: IO[bytes], path: Path, mode: int) -> None:
        """Write a file. Of its original `mode`, only the permissions to execute it are kept."""
        path.parent.mkdir(parents=True, exist_ok=True)
        self._files += 1
        with path.open("wb") as copy:
            while self._files <= FILES_MAX and self._bytes <= BYTES_MAX and (data := file.read(1 << 20)):
                self._bytes += copy.write(data)
        path.chmod(path.stat().st_mode | mode & 0o111)
        if self._files > FILES_MAX or self._bytes > BYTES_MAX:
            limits = f"{FILES_MAX:,} files or {BYTES_MAX >> 20} MiB"
            raise BadSubmission(f"the submission has more than {limits}: leave out what a build can make")


def _members(archive: Path) -> Iterator[tuple[list[str], IO[bytes], int]]:
    """Yield the files of an archive that count, each with the parts of its path, and its mode."""
    for name, file, mode in _zip_members(archive) if archive.suffix.lower() == ".zip" else _tar_members(archive):
        parts = [part for part in name.replace("\\", "/").split("/") if part not in ("", ".")]
        if parts and all(map(_counts, parts)):
            yield parts, file, mode


def _zip_members(path: Path) -> Iterator[tuple[str, IO[bytes], int]]:
    with zipfile.ZipFile(path) as archive:
        for member in archive.infolist():
            mode = member.external_attr >> 16
            if not member.filename.endswith(("/", "\\")) and not stat.S_ISLNK(mode):
                with archive.open(member) as file:
                    yield _zip_name(member), file, mode


def _zip_name(member: zipfile.ZipInfo) -> str:
    """Return the name of a member. macOS writes UTF-8 without the flag for it, which `zipfile` reads as CP437."""
    if not member.flag_bits & _ZIP_UTF8_FLAG:
        with contextlib.suppress(UnicodeError):
            return member.filename.encode("cp437").decode()
    return member.filename


def _tar_members(path: Path) -> Iterator[tuple[str, IO[bytes], int]]:
    with tarfile.open(path) as archive:
        for member in archive:
            if member.isfile() and (file := archive.extractfile(member)):
                yield member.name, file, member.mode


def regular_files(folder: Path) -> Iterator[Path]:
    """Yield the files that a copy of this folder would have."""
    for entry in sorted(os.scandir(folder), key=lambda entry: entry.name):
        if _counts(entry.name) and entry.is_dir(follow_symlinks=False):
            yield from regular_files(Path(entry.path))
        elif _counts(entry.name) and entry.is_file(follow_symlinks=False):
            yield Path(entry.path)
