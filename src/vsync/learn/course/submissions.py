"""Prepares one submission: copies it, chooses the file that is its program, and works out how to build and run that.

The program is the file with a usual name, such as `node.py`. Otherwise it is the only source file that contains a word
which every solution needs, or else the only source file. `Rank` implements this rule, and nothing else decides which
file is the program. If several files are left, the submission is refused, since only the student knows which is meant.
"""

from __future__ import annotations

import enum
import re
import shutil
import sys
from pathlib import Path
from typing import Final, NamedTuple

import attrs

from vsync.learn.course.copies import BadSubmission, Copier, check_not_of_the_host, is_archive, members

STORE_FILE: Final = "store.py"
SCRIPT: Final = "run.sh"
_LIBRARIES: Final = {"node_modules", "site-packages"}
"""Folders of installed libraries, among which there often is a `node.js`."""

Submission = Path | dict[str, Path]
"""A folder, archive or file; or several of them, each by the name that it gets in the copy."""


class MissingCompiler(BadSubmission):
    """A submission is in a language that this host cannot run."""


class SeveralPrograms(BadSubmission):
    """A submission has several files with the same claim to be its program."""


class Rank(enum.IntEnum):
    """How likely a file is to be the program of a submission. The most likely rank comes first."""

    USUAL_NAME = enum.auto()
    OTHER_CASE = enum.auto()  # as in Node.py
    HAS_WORD = enum.auto()
    TEST = enum.auto()  # it has the word, but `test` or `tests` is a word of its path
    SOURCE = enum.auto()
    STARTER = enum.auto()  # untouched, under any name
    NONE = enum.auto()


@attrs.frozen
class Kind:
    """What the solutions of an assignment look like: their usual names by priority, and a word that each contains."""

    names: tuple[str, ...]
    word: bytes

    def accepts(self, name: str) -> bool:
        """Return whether a file of this name could be a program."""
        suffixes = {Path(usual).suffix for usual in self.names if usual != SCRIPT}
        return name in self.names or Path(name).suffix.lower() in suffixes

    def rank(self, file: Path, place: Path) -> Rank:
        """Return the claim of a file, which has this place in its submission."""
        if not (self.accepts(place.name) and _LIBRARIES.isdisjoint(place.parts)):
            return Rank.NONE
        if _is_starter(file):
            return Rank.STARTER
        if place.name.lower() in self.names:
            return Rank.USUAL_NAME if place.name in self.names else Rank.OTHER_CASE
        if self.word not in file.read_bytes():
            return Rank.SOURCE
        return Rank.TEST if {"test", "tests"} & {*re.split(r"[\W_]", str(place).lower())} else Rank.HAS_WORD


NODE: Final = Kind((SCRIPT, "node.py", "node.go", "node.cjs", "node.js"), b"init_ok")
STORE: Final = Kind((STORE_FILE,), b"class Client")


class Program(NamedTuple):
    """The commands that build and run a program in its folder."""

    build: tuple[str, ...]
    run: tuple[str, ...]


@attrs.frozen(kw_only=True)
class Copy:
    """The program in the copy of a submission.

    Attributes:
        main: Its file.
        origin: The place of that file as the student knows it, such as `work/mine.py in week1.zip`.
        folder: Its folder, from the top of the submission; None if it was extracted or a platform had renamed it.
    """

    main: Path
    origin: str
    folder: Path | None


def unpack(source: Submission, target: Path, kind: Kind) -> Copy:
    """Copy a submission, and choose its program. Raises BadSubmission, or EngineError if the disk is full."""
    copier = Copier()
    try:
        _copy(source, target, copier)
        _open_archive(target, kind, copier)
        place = _chosen(_ranks(target, kind), kind)
    except BadSubmission:
        raise
    except Exception as error:  # whatever a damaged archive raises, the other students must get their grades
        check_not_of_the_host(error)
        raise BadSubmission(f"the submission cannot be read: {getattr(error, 'strerror', None) or error}") from None
    origin = copier.origins[target / place]
    return Copy(main=target / place, origin=origin, folder=place.parent if origin == str(place) else None)


def _copy(source: Submission, target: Path, copier: Copier) -> None:
    if isinstance(source, dict):
        for name, path in source.items():
            copier.copy(path, target / name, path.name)
    elif source.is_dir():
        copier.copy(source, target, "")
    elif is_archive(source):
        copier.extract(source, target, source.name)
    elif source.is_file() and NODE.accepts(source.name):
        copier.copy(source, target / source.name, source.name)
    else:
        raise BadSubmission(f"{source.name} is neither a source file nor a ZIP or tar file: hand in one of those")


def _open_archive(top: Path, kind: Kind, copier: Copier) -> None:
    """Extract the archive in a submission, if that archive is what the student has handed in.

    An archive beside a program is taken for a backup, and left alone.
    """
    ranks = _ranks(top, kind)
    if any(rank < Rank.SOURCE for rank in ranks.values()):
        return
    archives = [place for place in ranks if is_archive(top / place) and _LIBRARIES.isdisjoint(place.parts)]
    if len(archives) > 1:  # such as the code and a report
        archives = [place for place in archives if any(map(kind.accepts, names_in(top / place, kind)))]
    if len(archives) > 1 and [*ranks.values()].count(Rank.SOURCE) != 1:  # the only source file is a program too
        raise SeveralPrograms(f"there are programs in several archives ({_listed(archives)}): keep only one")
    own = {top / place for place, rank in ranks.items() if rank != Rank.STARTER}
    if len(archives) == 1:
        copier.extract(top / archives[0], top, copier.origins[top / archives[0]], keep=own)


def names_in(archive: Path, kind: Kind) -> list[str]:
    """Return the names of the files in an archive. One that is damaged may have had any program."""
    try:
        return [parts[-1] for parts, _, _ in members(archive)]
    except Exception:  # each format of compression has errors of its own
        return [*kind.names]


def _ranks(top: Path, kind: Kind) -> dict[Path, Rank]:
    """Return the rank of each file of a copy, by its place."""
    places = sorted(path.relative_to(top) for path in top.rglob("*") if path.is_file())
    return {place: kind.rank(top / place, place) for place in places}


def _chosen(ranks: dict[Path, Rank], kind: Kind) -> Path:
    """Return the file of the best rank. Of usual names, the nearest to the top counts, and then their order."""
    best = min(ranks.values(), default=Rank.NONE)
    rivals = [place for place, rank in ranks.items() if rank == best]
    usual = [place for name in kind.names for place in rivals if place.name == name]
    if usual and best != Rank.NONE:
        depth = min(len(place.parts) for place in usual)
        nearest = [place for place in usual if len(place.parts) == depth]
        if len(folders := sorted({place.parent for place in nearest})) > 1:
            raise SeveralPrograms(f"there are programs in several folders ({_listed(folders)}): keep only one")
        return nearest[0]
    if len(rivals) == 1 and best != Rank.NONE:
        return rivals[0]
    names = " or ".join(kind.names)
    if best < Rank.SOURCE:
        raise SeveralPrograms(f"there are several programs ({_listed(rivals)}): keep only one, or name it {names}")
    found = [place for place in rivals if place.suffix != ".md" and _LIBRARIES.isdisjoint(place.parts)]
    raise BadSubmission(f"there is no program{f' among {_listed(found)}' if found else ''}: add a file named {names}")


def _listed(places: list[Path]) -> str:
    return ", ".join(map(str, places[:5])) + ", ..." * (len(places) > 5)


def _is_starter(file: Path) -> bool:
    starters = Path(__file__).with_name("starters").glob("*.txt")
    return file.read_bytes().split() in (each.read_bytes().split() for each in starters)


def made_runnable(main: Path, kind: Kind) -> Path:
    """Repair in a copy what only stems from how a program was saved, and return its file.

    A script loses the line endings of Windows. Another program is often named after its student, while its modules
    import it by the usual name, so that becomes a link to it. An untouched starter gives way, unless the program lacks
    the word, and so must be built on it. The file is renamed only if its language may refuse its name, as with
    `ada_test.go`, or with `re.py`, which would hide a module of Python.
    """
    if main.name == SCRIPT:
        for script in filter(Path.is_file, (main, main.with_name("build.sh"))):
            script.write_bytes(script.read_bytes().removeprefix(b"\xef\xbb\xbf").replace(b"\r\n", b"\n"))
        return main
    usual = main.with_name(next(name for name in kind.names if name.endswith(main.suffix.lower())))
    hides_module = main.suffix == ".py" and main.stem in {*sys.stdlib_module_names, "vsync"}
    if not (main.name[0].isalnum() and main.suffix.islower()) or hides_module or main.name.endswith("_test.go"):
        return main.replace(usual)
    if main.suffix != ".go":  # which would build the file twice
        if usual.is_file() and not usual.samefile(main) and kind.word in main.read_bytes():
            usual.unlink()  # only a starter can have that name without being the program
        if not usual.exists():
            usual.symlink_to(main.name)
    return main


def program_of(main: Path) -> Program:
    """Return how to build and run the program of a node. Raises MissingCompiler."""
    folder = main.parent
    match main.suffix.lower():
        case ".sh":
            return Program(("bash", "build.sh") if (folder / "build.sh").is_file() else (), ("bash", main.name))
        case ".py":
            return Program((), (sys.executable, main.name))
        case ".go":
            others = [path for path in folder.glob("*.go") if path != main and not path.name.endswith("_test.go")]
            own = [path for path in others if path.is_file() and not _is_starter(path)]
            is_module = (folder / "go.mod").is_file() and own == others  # a starter has a function `main` too
            sources = ["."] if is_module else sorted(f"./{path.name}" for path in (main, *own))
            return Program((_installed("go", "Go"), "build", "-o", "node.bin", *sources), ("./node.bin",))
    return Program((), (_installed("node", "Node.js"), main.name))


def _installed(command: str, language: str) -> str:
    if not shutil.which(command):
        raise MissingCompiler(f"the program needs {language}, but this host has no command {command}: install it")
    return command
