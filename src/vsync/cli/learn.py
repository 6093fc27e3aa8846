"""`vsync learn`: serves the lessons, writes them as files, checks them, or grades an exercise.

JSON: `written`, the files; with `--check`, `lessons`, what is wrong with each; for an exercise, `sentence` and `moves`.
"""

import argparse
import contextlib
import json
import threading
import webbrowser
from collections.abc import Mapping, Sequence
from pathlib import Path

from rich.text import Text

from vsync.cli.layout import command as typed
from vsync.cli.layout import counted
from vsync.cli.options import refuse_alone, refuse_beside
from vsync.cli.outcome import Exit, Outcome
from vsync.cli.terminal import Terminal
from vsync.errors import InputError
from vsync.learn.checking import faults_of
from vsync.learn.exercises import EXERCISES
from vsync.learn.export import exported
from vsync.learn.lesson import LESSONS, Lesson, lessons_in
from vsync.learn.pages import slides_of, steps_of
from vsync.learn.server import Server, graded_apart
from vsync.traces.adapters.lines import lines_of
from vsync.traces.writer import whole_file

DESCRIPTION = (
    "Open eleven lessons in the browser, in which you break the real protocols. `vsync learn exercise NAME` writes a "
    "file to fill in, and grades it the next time."
)
EXAMPLES = ("vsync learn", "vsync learn exercise causal", "vsync learn --export site")
JOBS = ("--export", "--slides", "--copy", "--check")


def add_arguments(command: argparse.ArgumentParser) -> None:
    """Declares the arguments of the command."""
    command.add_argument("words", nargs="*", metavar="WORD", help="exercise [NAME [FILE]]")
    command.add_argument("--no-browser", action="store_true", help="only print the address")
    command.add_argument("--port", type=int, default=0, metavar="N", help="the port on this machine (any)")
    command.add_argument("--export", type=Path, metavar="DIR", help="write the pages, for any web server")
    command.add_argument("--pyodide", type=Path, metavar="DIR", help="with --export: take Pyodide from this copy")
    command.add_argument("--slides", type=Path, metavar="DIR", help="write the pictures of all steps as SVG")
    command.add_argument("--copy", type=Path, metavar="DIR", help="write the lessons, to change them")
    command.add_argument("--lessons", type=Path, metavar="DIR", help="take the lessons in this folder")
    command.add_argument("--check", action="store_true", help="play all lessons, and search their labs")


def run(arguments: argparse.Namespace, terminal: Terminal) -> Outcome:
    """Runs the command."""
    refuse_alone(arguments, "--export", ("--pyodide",), why="on this machine, the installed Python plays")
    for place, job in enumerate(JOBS, start=1):
        refuse_beside(arguments, job, JOBS[place:], why="give one at a time")
    if arguments.words:
        return _exercise(arguments.words, terminal)
    lessons = lessons_in(arguments.lessons or LESSONS)
    if arguments.check:
        return _checked(lessons, terminal)
    if arguments.export:
        again = (arguments.export / "course.js").is_file()
        return _written(arguments.export, exported(lessons, arguments.pyodide), terminal, replacing=again)
    if arguments.slides:
        slides = {name: text.encode() for lesson in lessons for name, text in slides_of(lesson)}
        return _written(arguments.slides, slides, terminal, replacing=True)
    if arguments.copy:
        files = {
            f"{each.folder.name}/{path.name}": path.read_bytes()
            for each in lessons
            for path in each.folder.glob("*.md")
        }
        return _written(arguments.copy, files | {"README.md": (LESSONS.parent / "README.md").read_bytes()}, terminal)
    for lesson in lessons if arguments.lessons else ():
        steps_of(lesson)
    with Server(lessons, arguments.port) as server, contextlib.suppress(KeyboardInterrupt):
        terminal.say(server.address) if terminal.json else terminal.show(Text(server.address))
        terminal.say("The lessons are at this address. Ctrl-C ends them.")
        if not arguments.no_browser:
            threading.Thread(target=webbrowser.open, args=[server.address], daemon=True).start()
        server.serve_forever()
    return Outcome(exit=Exit.HOLDS)


def _written(folder: Path, files: Mapping[str, bytes], terminal: Terminal, *, replacing: bool = False) -> Outcome:
    for name, data in () if replacing else files.items():
        if (folder / name).exists() and (folder / name).read_bytes() != data:
            raise InputError(
                f"{folder}: expected no file of yours, but {name} would be overwritten: name another folder"
            )
    for name, data in files.items():
        (folder / name).parent.mkdir(parents=True, exist_ok=True)
        with whole_file(folder / name) as aside:
            aside.write_bytes(data)
    terminal.show(Text(f"{counted(len(files), 'file')} written to {folder.resolve()}", style="green"))
    return Outcome(exit=Exit.HOLDS, fields={"written": [*files]})


def _checked(lessons: Sequence[Lesson], terminal: Terminal) -> Outcome:
    found = {}
    for lesson in lessons:
        found[lesson.folder.name] = faults = [*faults_of(lesson)]
        said = "; ".join(faults) or f"{lesson.lab.mutant} violates {lesson.lab.guarantee}; the right protocol holds"
        terminal.show(Text(f"{lesson.folder.name}: {said}", style="red" if faults else "green"))
    return Outcome(exit=Exit.VIOLATED if any(found.values()) else Exit.HOLDS, fields={"lessons": found})


def _exercise(words: Sequence[str], terminal: Terminal) -> Outcome:
    if words == ["exercise"]:
        terminal.show(*(Text(f"{name:11} {each.task.splitlines()[0][2:]}") for name, each in EXERCISES.items()))
        return Outcome(exit=Exit.HOLDS, fields={"exercises": [*EXERCISES]})
    if words[0] != "exercise" or words[1] not in EXERCISES or words[3:]:
        raise InputError(f"expected exercise and one of {', '.join(EXERCISES)}; {' '.join(words)!r} came")
    name, file = words[1], Path(words[2] if words[2:] else f"{words[1]}.py")
    if not words[2:] and not file.exists():
        outcome = _written(Path(), {file.name: EXERCISES[name].task.encode()}, terminal)
        terminal.show(Text(f"Fill in {file}. Then {typed('vsync', 'learn', *words)} grades it."))
        return outcome
    code = "".join(line for _, line in lines_of(str(file)))
    said = json.loads(graded_apart(json.dumps({"do": "grade", "exercise": name, "code": code})))
    frame = said["frame"] or {"moves": [], "violations": []}
    terminal.show(Text(f"{said['printed']}{file}: {said['verdict']}. {said['sentence']}"))
    if frame["moves"]:
        terminal.show(Text(f"The smallest run that shows it: {', '.join(frame['moves'])}."))
        terminal.show(*(Text(f"  line {line:2}  {event}") for line, event in enumerate(frame["events"], start=2)))
    for found in frame["violations"][:1]:
        terminal.show(*(Text(f"  - {step}.") for step in (*found["because"], f"However, {found['however']}")))
    exit = next(each for each in Exit if each.verdict == said["verdict"])
    return Outcome(exit=exit, fields={"sentence": said["sentence"], "moves": frame["moves"]})
