"""The examples of the last release's manual, stored so that a clone without history can run them."""

from __future__ import annotations

import ast
import dataclasses
import re
from pathlib import Path

from support.pages import FENCE, Block, Example, manual
from support.paths import DATA

SNAPSHOT = DATA / "manual.examples"
BROKEN = Path(__file__).with_name("broken_examples.toml")

_PRINTS_OUR_WORDS = re.compile(r"\bvsync |pytest |2>&1")


def released_examples() -> list[Example]:
    """Return the stored examples, each under the name that it had in the manual."""
    _heading, *parts = re.split(r"^== (\S+)\n", SNAPSHOT.read_text(encoding="utf-8"), flags=re.MULTILINE)
    return [
        Example(name, [Block(*found) for found in FENCE.findall(text)])
        for name, text in zip(parts[::2], parts[1::2], strict=True)
    ]


def record(release: str, checkout: Path) -> None:
    """Replace the stored examples by those of the manual in a checkout of this release."""
    text = f"The examples of the manual of {release}, as `support.next_version` has stored them. Do not edit them.\n"
    for page in manual(checkout):
        for example in page.examples:
            if blocks := _blocks_that_run(example):
                text += f"\n== {example.name}\n" + "".join(map(_fenced, blocks))
    SNAPSHOT.write_text(text, encoding="utf-8")


def promised(example: Example) -> list[Block]:
    """Return the blocks of an example that run, without the output of vsync's commands, whose wording may change.

    The exit codes stay, and so does what the reader's own programs print.
    """
    return [_without_our_words(block) if block.language == "console" else block for block in _blocks_that_run(example)]


def is_part_of(old: Example, new: Example) -> bool:
    """Return whether a run of `new` begins with all that `old` promises. Comments and layout of Python may differ."""
    old_steps, new_steps = _steps(old), _steps(new)
    return old_steps == new_steps[: len(old_steps)]


def _blocks_that_run(example: Example) -> list[Block]:
    return [block for block in example.blocks if not block.directives.keys() & {"excerpt", "diagram", "not run"}]


def _without_our_words(block: Block) -> Block:
    text = ""
    for line, output in block.commands():
        text += f"$ {line}\n" + ("...\n" if _PRINTS_OUR_WORDS.search(line) else output)
    return dataclasses.replace(block, text=text)


def _steps(example: Example) -> list[Block]:
    return [
        dataclasses.replace(block, text=ast.dump(ast.parse(block.text))) if block.language == "python" else block
        for block in promised(example)
    ]


def _fenced(block: Block) -> str:
    comment = f"<!-- {block.comment} -->\n" if block.comment else ""
    title = f' title="{block.title}"' if block.title else ""
    return f"\n{comment}```{block.language}{title}\n{block.text}```\n"
