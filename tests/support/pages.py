"""Reads the pages of the manual: their code blocks, links and commands."""

from __future__ import annotations

import os
import re
import shlex
from collections.abc import Iterator
from dataclasses import dataclass
from functools import cached_property
from pathlib import Path

from support.paths import ROOT
from vsync_dev.manual.filling import PART

DOCS = ROOT / "docs"
FENCE = re.compile(r'^(?:<!-- ([^\n]*) -->\n)?```(\w*)(?: title="([^"]+)")?\n(.*?)^```$', re.DOTALL | re.MULTILINE)
NEW_FOLDER = re.compile(r"^<!-- in a new folder -->\n", re.MULTILINE)


@dataclass(frozen=True)
class Block:
    """A fenced code block. `comment` is the HTML comment on the line before it, and `title` the name of its file."""

    comment: str
    language: str
    title: str
    text: str

    @property
    def directives(self) -> dict[str, str]:
        """What the comment tells the tests, in the form `NAME: ARGUMENT; NAME`."""
        return dict(each.partition(": ")[::2] for each in self.comment.split("; ") if each)

    def commands(self) -> Iterator[tuple[str, str | None]]:
        """Yield the command lines of a shell block; those of a `console` block come with their output."""
        text = self.text.replace("\\\n", " ")
        if self.language == "sh":
            yield from ((line, None) for line in text.splitlines() if line.strip())
        elif self.language == "console":
            assert text.startswith("$ "), "a console block begins with a command"
            yield from re.findall(r"^\$ (.*)\n((?:(?!\$ ).*\n)*)", text, re.MULTILINE)


@dataclass(frozen=True)
class Example:
    """The blocks of a page that run one after the other in one folder."""

    name: str
    blocks: list[Block]


@dataclass(frozen=True)
class Page:
    """A Markdown file."""

    path: Path
    root: Path = ROOT

    def __str__(self) -> str:
        return Path(os.path.relpath(self.path, self.root)).as_posix()

    @cached_property
    def text(self) -> str:
        """The text as it is stored."""
        return self.path.read_text(encoding="utf-8")

    @cached_property
    def prose(self) -> str:
        """The text without its code blocks."""
        return FENCE.sub("", self.text)

    @cached_property
    def blocks(self) -> list[Block]:
        """The code blocks that are not generated."""
        return [block for example in self.examples for block in example.blocks]

    @cached_property
    def examples(self) -> list[Example]:
        """The parts of the page that have code. The first is named like the page, and the others get a number."""
        examples: list[Example] = []
        for text in NEW_FOLDER.split(PART.sub("", self.text)):
            if blocks := [Block(*found) for found in FENCE.findall(text)]:
                name = f"{self}-{len(examples) + 1}" if examples else str(self)
                examples.append(Example(name, blocks))
        return examples

    @cached_property
    def anchors(self) -> set[str]:
        """The headings, as GitHub and the site name them in links."""
        headings = re.findall(r"^#+ (.*)$", self.prose, re.MULTILINE)
        return {re.sub(r"[^\w\- ]", "", heading.lower()).replace(" ", "-") for heading in headings}

    def vsync_commands(self) -> Iterator[list[str]]:
        """Yield the arguments of each `vsync` command in a code block, generated or not."""
        for block in (Block(*found) for found in FENCE.findall(self.text)):
            for line, _ in block.commands():
                for part in re.split(r"&&|[|;&]|\d?> ", line.partition(" #")[0]):
                    if (command := part.strip().removeprefix("until ")).startswith("vsync "):
                        yield shlex.split(command)[1:]


def page(name: str) -> Page:
    """Return a page of the manual, by its path in `docs`."""
    return Page(DOCS / name)


def manual(root: Path = ROOT) -> list[Page]:
    """Return the README, all pages in `docs` and the notes of the two packages, of this checkout or of another."""
    pages = (root / "README.md", *sorted((root / "docs").rglob("*.md")), *sorted(root.glob("src/vsync*/README.md")))
    return [Page(path, root) for path in pages]
