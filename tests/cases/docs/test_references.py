"""The links and commands that the pages mention exist, and so do the pages that the source mentions."""

from __future__ import annotations

import re
import shlex
import sys
from functools import cache
from itertools import takewhile

from support.pages import DOCS, Page, manual
from support.paths import ROOT
from vsync.cli.commands import COMMANDS, DEV
from vsync.cli.parser import Parser, load_command
from vsync_dev.manual.filling import PART


def test_links_lead_to_files_and_headings() -> None:
    """Links to other hosts are not followed, because the tests use no network."""
    others = [*ROOT.glob("src/vsync/learn/course/texts/*.md"), *ROOT.glob("spec/**/README.md")]
    others += [*ROOT.glob("src/vsync_dev/**/README.md"), *ROOT.glob("tests/**/README.md"), ROOT / "traces/README.md"]
    pages, broken = {page.path: page for page in (*manual(), *map(Page, others))}, []
    for page in pages.values():
        for link in re.findall(r"\]\((?!https?:)([^)\s]+)\)", page.prose):
            name, _, anchor = link.partition("#")
            target = (page.path.parent / name).resolve() if name else page.path
            if not target.exists() or (anchor and anchor not in pages[target].anchors):
                broken.append(f"{page}: {link}")
    assert broken == []


def test_paths_in_the_text_exist() -> None:
    """A path in code font that begins with a folder of the repository is a file or folder of it."""
    generated = re.compile(r"traces/forbidden")
    named = {
        (str(page), path)
        for page in manual()
        for path in re.findall(r"`((?:src|spec|tests|traces|docs)/[\w./-]*)`", page.prose)
        if f'title="{path}"' not in page.text  # the page creates it
    }
    assert len(named) > 20
    assert [each for each in sorted(named) if not (ROOT / each[1]).exists() and not generated.match(each[1])] == []


def test_pages_that_the_source_names_exist() -> None:
    """Docstrings and error messages send their readers to the manual."""
    files = [*(ROOT / "src").rglob("*.py"), *(ROOT / "src").rglob("*.md")]
    named = {name for path in files for name in re.findall(r"\bdocs/([\w/-]+\.md)", path.read_text(encoding="utf-8"))}
    assert named
    assert [name for name in sorted(named) if not (DOCS / name).exists()] == []


def test_no_page_has_a_placeholder() -> None:
    """Outside code, a word like FULL_SIZE or TODO is a gap that its author meant to fill."""
    placeholder = re.compile(r"\b(?:[A-Z]+_[A-Z_]+|TODO|TBD|FIXME)\b")
    texts = {str(page): re.sub(r"`[^`]*`", "", PART.sub("", page.prose)) for page in manual()}
    assert [(name, word) for name, text in texts.items() for word in placeholder.findall(text)] == []


@cache
def parser_of(name: str) -> Parser:
    return load_command(name).parser


def split(words: list[str]) -> tuple[Parser, list[str]]:
    """Return the parser of a command, and the words that it gets."""
    is_dev = words[0] == "dev"
    name, *arguments = words[is_dev:]
    assert name in (DEV if is_dev else COMMANDS), words
    return parser_of(name), arguments


def inline_commands(page: Page) -> list[list[str]]:
    found = [shlex.split(code) for code in re.findall(r"`vsync ([^`]+)`", page.prose)]
    named = [words for words in found if words not in (["dev"], ["dev", "--help"])]
    return [words for words in named if words[0].islower() and not words[0].startswith("-")]


def test_the_examples_in_the_help_are_valid() -> None:
    for name in COMMANDS:
        for example in load_command(name).examples:
            parser, arguments = split(shlex.split(example)[1:])
            parser.parse(arguments)


def test_commands_are_valid() -> None:
    """A command in a code block can be typed as it is. One in the text exists, and so do its options."""
    for page in manual():
        for words in page.vsync_commands():
            parser, arguments = split(words)
            parser.parse([sys.executable if word.endswith("/python") else word for word in arguments])
        for words in inline_commands(page):
            if words != ["failed"]:  # a line of the log
                parser, arguments = split(words)
                options = {word for word in takewhile("--".__ne__, arguments) if word.startswith("-")}
                assert options <= parser._option_string_actions.keys(), f"{page}: {words}"
