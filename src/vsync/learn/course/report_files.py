"""The files that the grader writes for a submission: a report, and a folder with the failing run of each stage.

Students have reports and folders for stages too, so the grader replaces and removes only what it knows as its own.
"""

from __future__ import annotations

import contextlib
import os
import re
from pathlib import Path
from typing import Final

from vsync.conform.evidence import PICTURE, STEPS, TRACE
from vsync.errors import InputError
from vsync.learn.course.class_folders import entries_of
from vsync.learn.course.copies import REPORT_FOLDER, regular_files
from vsync.learn.course.stages import Assignment
from vsync.learn.course.submissions import Submission

REPORT: Final = "report.txt"
CALLS: Final = "calls.txt"
OUTPUT: Final = "output.txt"
_EVIDENCE: Final = (TRACE, PICTURE, STEPS, CALLS, OUTPUT, "n[0-9]*.stderr")
_HEADING: Final = re.compile(rb": \w+, with the seed \d+\r?\n")


def heading(name: str, assignment: Assignment, seed: int) -> str:
    """Return the first line of a report, by which a later grading recognizes it."""
    return f"{name}: {assignment.name}, with the seed {seed}"


def evidence_folder(report: Path, number: int) -> Path:
    """Return the folder for the failing run of a stage."""
    return report / f"stage-{number}"


def evidence_in(folder: Path) -> list[Path]:
    """Return the files of the failing run in a folder. Each run has a trace."""
    if not (folder / TRACE).is_file():
        return []
    return sorted(path for pattern in _EVIDENCE for path in folder.glob(pattern))


def remove_evidence(assignment: Assignment, report: Path) -> None:
    """Remove the failing runs of an earlier grading."""
    for number in range(1, len(assignment.stages) + 1):
        folder = evidence_folder(report, number)
        with contextlib.suppress(OSError):  # a folder with other files stays
            if files := evidence_in(folder):
                for path in files:
                    path.unlink()
                folder.rmdir()


def check_report_folder(folder: Path) -> None:
    """Raise InputError if a report in this folder would replace a file that the grader has not written."""
    if folder.exists() and not folder.is_dir():
        raise InputError(f"{folder} is not a folder: name another with --output")
    if (folder / REPORT).exists() and not _is_report(folder / REPORT):
        raise InputError(
            f"the report would overwrite {folder / REPORT}, which vsync has not written: "
            "name another folder with --output"
        )


def check_class_output(output: Path, class_folder: Path, submissions: dict[str, Submission]) -> None:
    """Raise InputError if the reports of a class, each in `output/NAME`, would be mixed with students' work."""
    work = {os.path.realpath(path) for each in submissions.values() for path in entries_of(each)}
    # An output folder inside the class is not among the submissions, so a student of that name would get no grade.
    entries = {os.path.realpath(path) for path in class_folder.iterdir() if path.name != REPORT_FOLDER}
    if os.path.realpath(output) in entries and _has_other_files(output):
        work.add(os.path.realpath(output))
    reports = [output / name for name in submissions]
    for folder in (output, *reports):
        place = folder.resolve()
        if place == class_folder.resolve() or any(str(each) in work for each in (place, *place.parents)):
            raise InputError(
                f"the reports in {folder} would be mixed with submissions: name a new folder with --output"
            )
    for folder in reports:
        check_report_folder(folder)


def _is_report(path: Path) -> bool:
    return path.is_file() and bool(_HEADING.search(path.read_bytes()))


def _has_other_files(output: Path) -> bool:
    """Whether a folder has more than grades, and a folder with a report for each student."""
    entries = {output / path.relative_to(output).parts[0] for path in regular_files(output)}
    return not all(entry.suffix == ".csv" or _is_report(entry / REPORT) for entry in entries)
