"""Builds the manual into a site: ``python -m vsync_dev.manual.site``.

The pages in ``docs/`` are plain Markdown, which can be read in a checkout. This module writes a copy of them that has
the generated parts, the directives for the API reference, the handouts of the course, and a page for each linked source
file. Zensical renders it. The lessons of `vsync learn` are part of the site, as static files.
"""

from __future__ import annotations

import argparse
import inspect
import json
import os
import re
import shutil
import subprocess
import sys
from importlib import import_module
from pathlib import Path
from typing import Final

from vsync.errors import InputError
from vsync.learn.course.assignments import ASSIGNMENTS
from vsync.learn.course.handouts import handout_text
from vsync.learn.export import exported
from vsync.learn.lesson import lessons_in
from vsync_dev.checkout import checkout_tests
from vsync_dev.manual.filling import filled
from vsync_dev.manual.public import has_public_constructor, public_members

CODE_OR_LINK: Final = re.compile(r"^```.*?^```|`[^`\n]*`|\]\((?!\w+:)(?P<path>[^)#\s]+)", re.DOTALL | re.MULTILINE)
HANDOUTS: Final = "src/vsync/learn/course/texts"
UNSEARCHED: Final = "search:\n  exclude: true\n"
API_TABLE: Final = re.compile(r"<!-- generated: api (?P<section>\S+) .*?<!-- end -->", re.DOTALL)
API_ROW: Final = re.compile(r"^\| (`[a-z ]*(vsync[\w.]*)\.(\w+)[^`]*`) \|", re.MULTILINE)


def write_project(docs: Path, folder: Path, pyodide: Path | None = None) -> Path:
    """Write the pages and the configuration for Zensical into a folder, and return the configuration.

    With a copy of `pyodide`, the lessons load it from the site, and not from its public address.
    """
    pages = folder / "pages"
    shutil.rmtree(pages, ignore_errors=True)
    shutil.copytree(docs, pages, ignore=shutil.ignore_patterns("site.yml"))
    for name in ASSIGNMENTS:
        (pages / "course" / f"{name}.md").write_text(handout_text(name), encoding="utf-8")
    for page in sorted(docs.rglob("*.md")):
        text = _with_source_pages(filled(page.read_text(encoding="utf-8")), page, docs, pages)
        (pages / page.relative_to(docs)).write_text(_with_api(text, pages), encoding="utf-8")
    for name, content in exported(lessons_in(), pyodide, "../index.html").items():
        (path := pages / "learn" / name).parent.mkdir(parents=True, exist_ok=True)
        path.write_bytes(content)
    return shutil.copyfile(docs / "tooling" / "site.yml", folder / "mkdocs.yml")


def _with_source_pages(text: str, page: Path, docs: Path, pages: Path) -> str:
    """Write a page for each source file to which the text links, and point the links there."""

    def relinked(link: re.Match[str]) -> str:
        if not link["path"]:
            return link[0]
        source = (page.parent / link["path"]).resolve()
        if not (copy := pages / _place(source, docs)).exists():
            _write_source_page(source, copy, docs, pages)
        return f"]({Path(os.path.relpath(copy, pages / _place(page, docs).parent)).as_posix()}"

    return CODE_OR_LINK.sub(relinked, text)


def _place(source: Path, docs: Path) -> Path:
    """Return where a file of the checkout is among the pages."""
    if source.is_relative_to(docs):
        return source.relative_to(docs)
    if source.parent == docs.parent / HANDOUTS:
        return Path("course", source.name)
    # Zensical skips each name that begins with a dot.
    return Path("source", *(part.lstrip(".") for part in Path(f"{source.relative_to(docs.parent)}.md").parts))


def _write_source_page(source: Path, copy: Path, docs: Path, pages: Path) -> None:
    """Write a Markdown file as a page like any other, and code as a listing.

    The search leaves out the listings, and the teachers' answers, which students should not come upon.
    """
    text = source.read_text(encoding="utf-8")
    copy.parent.mkdir(parents=True, exist_ok=True)
    copy.touch()  # two files may link to each other
    if source.suffix == ".md":
        search = UNSEARCHED if source.name == "teacher.md" else ""
        text = f"---\n{search}hide: [navigation]\n---\n{_with_source_pages(text, source, docs, pages)}"
    else:
        listing = f"# {source.relative_to(docs.parent).as_posix()}\n\n`````{source.suffix[1:]}\n{text}`````\n"
        text = f"---\n{UNSEARCHED}hide: [navigation, toc]\n---\n{listing}"
    copy.write_text(text, encoding="utf-8")


def _with_api(text: str, pages: Path) -> str:
    """Document the names in each table of the API on a page of their own, and link the rows there.

    One page with all the docstrings would have over a megabyte.
    """

    def documented(table: re.Match[str]) -> str:
        heading = re.findall(r"^#+ (.*)", text[: table.start()], re.MULTILINE)[-1]
        directives = [_directive(module, name) for _, module, name in API_ROW.findall(table[0])]
        parts = [f"# API: {heading}", "[Python API](../api.md) has the summaries of all names.", *directives]
        page = pages / "reference" / "api" / f"{table['section']}.md"
        page.parent.mkdir(exist_ok=True)
        page.write_text("\n\n".join(parts), encoding="utf-8")
        return API_ROW.sub(r"| [\1][\2.\3] |", table[0])

    return API_TABLE.sub(documented, text)


def _directive(module: str, name: str) -> str:
    """Return the instruction for mkdocstrings to document one name, with only its public members."""
    value, options = getattr(import_module(module), name), {}
    if inspect.isclass(value):
        members = [member for member in public_members(value) if member != "exit_code"]
        options = {
            "filters": [f"^({'|'.join(members)})$"],
            "inherited_members": True,
            "show_attribute_values": False,
            "show_if_no_docstring": False,  # such attributes are described in the docstring of their class
            "merge_init_into_class": has_public_constructor(value),
        }
    return f"::: {module}.{name}\n    options: {json.dumps(options)}"


def main() -> int:
    """Build the site, and return the exit code."""
    parser = argparse.ArgumentParser(prog="python -m vsync_dev.manual.site", description="Build the manual's site.")
    parser.add_argument("--folder", type=Path, default=Path("build"), help="where to write pages/ and site/")
    parser.add_argument("--pyodide", type=Path, metavar="DIR", help="a copy of Pyodide for the lessons to load")
    arguments = parser.parse_args()
    folder, docs = arguments.folder, checkout_tests().resolve().parent / "docs"
    if not (docs / "tooling" / "site.yml").is_file():
        parser.error("the site is built from a checkout of vsync: run this at the root of one")
    try:
        configuration = write_project(docs, folder, arguments.pyodide)
    except InputError as error:
        parser.error(str(error))
    code = subprocess.call([sys.executable, "-m", "zensical", "build", "--strict", "--clean", "-f", configuration])
    if not code:
        print(f"Its search and its lessons need a server: python -m http.server -b 127.0.0.1 -d {folder / 'site'}")
    return code


if __name__ == "__main__":
    sys.exit(main())
