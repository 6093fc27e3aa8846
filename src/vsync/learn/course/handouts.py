"""The files that a student gets: the handout, the pages of the manual that it links to, and a starter."""

from __future__ import annotations

import re
from collections.abc import Mapping
from pathlib import Path
from typing import Final

from vsync.conform.starters import STARTERS
from vsync.files.locate import docs_directory
from vsync.learn.course.assignments import ASSIGNMENTS
from vsync.learn.course.stage_table import stage_table
from vsync.learn.course.stages import Assignment
from vsync.learn.course.submissions import STORE_FILE

LANGUAGES: Final = tuple(STARTERS)
_LINK: Final = re.compile(r"\[([^\[\]]+)\]\((?!https?:|#)([^)#\s]+)(#[^)\s]*)?\)")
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


def handout_text(name: str) -> str:
    """Return a handout with its table of stages. Its links are relative to `docs/course`, where the site shows it."""
    text = (Path(__file__).with_name("texts") / f"{name}.md").read_text(encoding="utf-8")
    text = text.replace("](../../../../../docs/", "](../")
    return text.replace("<!-- the table of stages -->", stage_table(ASSIGNMENTS[name]))


def _relinked(page: Path, places: Mapping[Path, str]) -> str:
    """Return a page with its links changed to these places. Of a link to anything else, only the text stays."""

    def relinked(link: re.Match[str]) -> str:
        place = places.get((page.parent / link[2]).resolve())
        return f"[{link[1]}]({place}{link[3] or ''})" if place else link[1]

    return _COMMENT.sub("", _LINK.sub(relinked, _text_of(page)))


def _text_of(page: Path) -> str:
    """Return the text of a page of the manual, or of a handout."""
    is_handout = page.parent.name == "course" and page.stem in ASSIGNMENTS
    return handout_text(page.stem) if is_handout else page.read_text(encoding="utf-8")
