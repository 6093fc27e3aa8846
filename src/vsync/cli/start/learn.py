"""`vsync learn`: serves, exports or checks the lessons, or grades an exercise.

JSON: `written`, the files; with `--check`, `lessons`, the problems of each; for an exercise, `sentence` and `moves`;
or `exercises`, their names.
"""

import argparse
import contextlib
import json
import threading
import webbrowser
from collections.abc import Mapping, Sequence
from pathlib import Path

from rich.text import Text

from vsync.cli.layout import Hanging, counted
from vsync.cli.options import refuse_alone, refuse_beside, warn_beside
from vsync.cli.outcome import Exit, Outcome
from vsync.cli.start.examples import without_dangling_links
from vsync.cli.terminal import Terminal
from vsync.errors import InputError
from vsync.files.locate import docs_directory
from vsync.learn.checking import faults_of
from vsync.learn.exercises import EXERCISES
from vsync.learn.export import exported, is_export
from vsync.learn.lesson import LESSONS, Lesson, lessons_in
from vsync.learn.pages import answers_of, slides_of, steps_of
from vsync.learn.rules import NOT_COMPARED, RECORDED, Rule
from vsync.learn.server import Server, grade_in_subprocess
from vsync.learn.student_work import StudentWork
from vsync.outputs import IsOurs, is_picture, nothing, write_unnamed
from vsync.traces.adapters.lines import lines_of

DESCRIPTION = (
    "Open interactive lessons in the browser, in which you break the real protocols.\n\n"
    "'vsync learn exercise' lists the programming exercises. 'vsync learn exercise NAME' writes NAME.py for you to "
    "fill in, and grades it when you run the command again.\n\n"
    "The server runs your exercises with your permissions, so it accepts requests only from your own computer, at a "
    "secret address. The address changes at each start. To open an older link to a run, paste it under 'All lessons', "
    "'Open a saved run'. Your work is kept in a file, ~/.local/share/vsync/lessons.sqlite on Linux. Delete it to start "
    "afresh."
)
EXIT_CODES = {
    0: "success; if a solution was graded, it is correct",
    1: "your solution is wrong, or --check found a problem in a lesson",
    2: "invalid input, or your solution could not be graded",
}
EXAMPLES = ("vsync learn", "vsync learn exercise causal", "vsync learn --export site")
MODES = ("--export", "--slides", "--copy", "--check", "--record")
SERVER_OPTIONS = ("--port", "--no-browser")


def add_arguments(parser: argparse.ArgumentParser) -> None:
    """Declare the arguments of the command."""
    parser.add_argument(
        "exercise", nargs="?", type=_first_word, choices=["exercise"], metavar="exercise", help="work on an exercise"
    )
    parser.add_argument("name", nargs="?", choices=[*EXERCISES], metavar="NAME", help=f"one of {', '.join(EXERCISES)}")
    parser.add_argument("file", nargs="?", type=Path, metavar="FILE", help="the solution to grade (default: NAME.py)")
    parser.add_argument("--no-browser", action="store_true", help="print the URL without opening a browser")
    parser.add_argument("--port", type=int, default=0, metavar="N", help="the local port (default: any free one)")
    parser.add_argument("--export", type=Path, metavar="DIR", help="export the lessons as a static website")
    parser.add_argument("--pyodide", type=Path, metavar="DIR", help="with --export: bundle this copy of Pyodide")
    parser.add_argument(
        "--slides", type=Path, metavar="DIR", help="write the pictures of the lessons as SVG files, for slides"
    )
    parser.add_argument("--copy", type=Path, metavar="DIR", help="copy the sources of the lessons, to edit them")
    parser.add_argument("--lessons", type=Path, metavar="DIR", help="use the lessons in this directory")
    parser.add_argument(
        "--record", action="store_true", help="with --lessons: store TLC's results for their TLA+ rules"
    )
    parser.add_argument("--check", action="store_true", help="check that all lessons and their labs work")


def _first_word(word: str) -> str:
    if word in EXERCISES:
        raise InputError(f"{word!r} is an exercise: run 'vsync learn exercise {word}'")
    if word != "exercise":
        raise InputError(
            f"unknown argument {word!r}. Run 'vsync learn' and choose a lesson on its page, "
            "or 'vsync learn exercise' for the exercises."
        )
    return word


def run(arguments: argparse.Namespace, terminal: Terminal) -> Outcome:
    """Run the command."""
    refuse_alone(arguments, "--export", ("--pyodide",), why="lessons served from here run on the installed Python")
    refuse_alone(arguments, "--lessons", ("--record",), why="the results are written into the folder of each lesson")
    for index, mode in enumerate(MODES, start=1):
        refuse_beside(arguments, mode, MODES[index:], why="run them one at a time")
    if arguments.exercise:
        ignored = (*MODES, "--lessons", "--pyodide", *SERVER_OPTIONS)
        warn_beside(arguments, "exercise", ignored, terminal.say, why="it applies only to the lessons")
        return _exercise(arguments.name, arguments.file, terminal)
    for mode in MODES:
        warn_beside(arguments, mode, SERVER_OPTIONS, terminal.say, why="no server is started")
    lessons = lessons_in(arguments.lessons or LESSONS)
    if arguments.check:
        return _check(lessons, terminal)
    if arguments.record:
        from vsync.learn.model_checking import recording_of

        top = arguments.lessons.absolute()
        recorded = {
            str(each.folder.relative_to(top) / RECORDED): data for each in lessons if (data := recording_of(each))
        }
        return _write_files(top, recorded, terminal, lambda _: True)  # --record names them
    if arguments.export:
        exported_before = is_export(arguments.export)
        return _write_files(arguments.export, exported(lessons, arguments.pyodide), terminal, lambda _: exported_before)
    if arguments.slides:
        slides = {name: text.encode() for lesson in lessons for name, text in slides_of(lesson)}
        return _write_files(arguments.slides, slides, terminal, is_picture)
    if arguments.copy:
        files = {
            f"{each.folder.name}/{path.name}": path.read_bytes()
            for each in lessons
            for path in (*each.folder.glob("*.md"), *each.folder.glob(RECORDED))
        }
        page = (docs_directory() / "reference" / "lesson-format.md").read_text(encoding="utf-8")
        readme = without_dangling_links("README.md", page, files).encode()
        return _write_files(arguments.copy, files | {"README.md": readme}, terminal)
    for lesson in lessons if arguments.lessons else ():
        steps_of(lesson)
    work = StudentWork(str(arguments.lessons.resolve()) if arguments.lessons else "")
    with Server(lessons, work, arguments.port) as server, contextlib.suppress(KeyboardInterrupt):
        terminal.say(server.address) if terminal.json else terminal.show(Text(server.address))
        terminal.say("Serving the lessons at this URL. Press Ctrl-C to stop.")
        try:
            work.updated({})
            terminal.say(f"Your work is kept in {work.path}")
        except InputError as error:  # a lecture can do without the file, and the pages warn of each unsaved change
            terminal.say(f"The lessons work, but {error}", "yellow")
        if not arguments.no_browser:
            threading.Thread(target=webbrowser.open, args=[server.single_use_address()], daemon=True).start()
        server.serve_forever()
    return Outcome(exit=Exit.HOLDS)


def _write_files(folder: Path, files: Mapping[str, bytes], terminal: Terminal, is_ours: IsOurs = nothing) -> Outcome:
    write_unnamed({folder / name: data for name, data in files.items()}, is_ours, "choose another directory")
    terminal.show(Text(f"{counted(len(files), 'file')} written to {folder.resolve()}", style="green"))
    return Outcome(exit=Exit.HOLDS, fields={"written": [*files]})


def _check(lessons: Sequence[Lesson], terminal: Terminal) -> Outcome:
    found = {}
    for lesson in lessons:
        faults = found[lesson.folder.name] = list[str]()
        for fault in faults_of(lesson):
            faults.append(fault)
            terminal.note_failure(f"{lesson.folder.name}: {fault}")
        summary = "; ".join(faults) or "all steps can be played"
        if lesson.has_lab and not faults:
            summary = f"{lesson.lab.mutant} violates {lesson.lab.guarantee}; the correct protocol does not"
        terminal.show(Text(f"{lesson.folder.name}: {summary}", style="red" if faults else "green"))
        for step in lesson.steps:
            if "model" in step.keys and "reach" not in step.keys:
                note = f"{step.place}: add `> reach:` to this step, or a rule that violates nothing stays undecided"
                terminal.show(Text(note, style="yellow"))
            checks = Rule.of(step).recorded_checks(lesson.folder) if "model" in step.keys else []
            if any(NOT_COMPARED in each["result"]["sentence"] for each in checks):
                note = f"{step.place}: run `--record` again, or a suggested change that is right stays undecided"
                terminal.show(Text(note, style="yellow"))
        for section, answer in answers_of(lesson):
            choices = ", ".join(answer) or "none of them"
            terminal.show(Hanging("  - ", Text(f"{section.text('ask')} Answer: {choices}.")))
    return Outcome(exit=Exit.VIOLATED if any(found.values()) else Exit.HOLDS, fields={"lessons": found})


def _exercise(name: str | None, given: Path | None, terminal: Terminal) -> Outcome:
    """List the exercises, write the skeleton of one, or grade a solution."""
    if name is None:
        terminal.show(*(Text(f"{name:11} {each.task.splitlines()[0][2:]}") for name, each in EXERCISES.items()))
        return Outcome(exit=Exit.HOLDS, fields={"exercises": [*EXERCISES]})
    file = given or Path(f"{name}.py")
    if given is None and not file.exists():
        outcome = _write_files(Path(), {file.name: EXERCISES[name].task.encode()}, terminal)
        terminal.show(Text(f"Fill in {file}. Then run 'vsync learn exercise {name}' again to grade it."))
        return outcome
    if not file.exists() and str(file) != "-":
        raise InputError(f"{file}: no such file. Leave the name out, and {name}.py is written for you to fill in")
    code = "".join(line for _, line in lines_of(str(file)))
    grade = json.loads(grade_in_subprocess(json.dumps({"do": "grade", "exercise": name, "code": code})))
    frame = grade["frame"] or {"moves": []}
    exit = next(each for each in Exit if each.verdict == grade["verdict"])
    terminal.show(Text(f"{grade['printed']}{file}: {exit.label}. {grade['sentence']}"))
    if frame["moves"]:
        terminal.show(Text(f"A short run that shows it: {'; '.join(frame['moves_in_words'])}."))
        terminal.show(*(Text(f"  line {line:2}  {event}") for line, event in enumerate(frame["events"], start=2)))
        terminal.show(*(Hanging("  - ", Text(sentence)) for sentence in grade["argument"]))
    return Outcome(exit=exit, fields={"sentence": grade["sentence"], "moves": frame["moves"]})
