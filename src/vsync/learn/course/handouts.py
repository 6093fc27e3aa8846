"""The files that a student gets: the handout, the pages of the manual that it links to, and a starter."""

from __future__ import annotations

import re
from collections.abc import Mapping
from pathlib import Path
from typing import Final

from vsync.conform.starters import STARTERS
from vsync.learn.course.assignments import ASSIGNMENTS
from vsync.learn.course.stage_table import stage_table
from vsync.learn.course.stages import Assignment
from vsync.learn.course.submissions import STORE_FILE
from vsync.locate import docs_directory

LANGUAGES: Final = tuple(STARTERS)
_LINK: Final = re.compile(r"\[([^\[\]]+)\]\((?!https?:|#)([^)#\s]+)(#[^)\s]*)?\)")
_STAGES: Final = re.compile(r"^<!-- generated: stages (\w+) -->\n> .*\n", re.MULTILINE)
"""The place of the table of stages in a handout: a marker, and a note for those who read the page without the table."""
_COMMENT: Final = re.compile(r"^<!--.*-->\n+", re.MULTILINE)


def files_for(assignment: Assignment, language: str) -> dict[str, str]:
    """Return the content of each file of an assignment's folder, by its path."""
    name, source = (STORE_FILE, "store") if assignment.is_in_python else (STARTERS[language].file, language)
    starter = (Path(__file__).with_name("starters") / f"{source}.txt").read_text(encoding="utf-8")
    handout = (docs_directory() / "course" / f"{assignment.name}.md").resolve()
    linked = [(handout.parent / link[2]).resolve() for link in _LINK.finditer(_text_of(handout))]
    pages = {page: page.name for page in linked if page.suffix == ".md"}
    return {
        name: starter,
        "README.md": _relinked(handout, {page: f"manual/{name}" for page, name in pages.items()}),
        **{f"manual/{name}": _relinked(page, pages) for page, name in pages.items()},
    }


def _relinked(page: Path, places: Mapping[Path, str]) -> str:
    """Return a page with its links changed to these places. Of a link to anything else, only the text stays."""

    def relinked(link: re.Match[str]) -> str:
        place = places.get((page.parent / link[2]).resolve())
        return f"[{link[1]}]({place}{link[3] or ''})" if place else link[1]

    return _COMMENT.sub("", _LINK.sub(relinked, _text_of(page)))


def _text_of(page: Path) -> str:
    """Return the text of a page. If it is a handout, that includes its table of stages."""
    return _STAGES.sub(lambda marker: f"{stage_table(ASSIGNMENTS[marker[1]])}\n", page.read_text(encoding="utf-8"))
