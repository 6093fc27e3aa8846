"""`vsync examples DIR`: writes small applications, sample traces, scenarios and the manual into a directory.

The traces go into `DIR/traces`, so the commands of the manual work in `DIR` unchanged. Links to files that are not
written, such as the source code, become plain text. Nothing is overwritten: if a file exists with other content,
nothing is written at all.

JSON: `directory`, and `written`, the list of the files that did not exist yet.
"""

import argparse
import posixpath
import re
from collections.abc import Collection, Iterator
from pathlib import Path

from rich.text import Text

from vsync.cli.layout import command, counted, suggested
from vsync.cli.outcome import Exit, Outcome
from vsync.cli.terminal import Terminal
from vsync.errors import InputError
from vsync.locate import docs_directory, examples_directory
from vsync.sim.generated_traces import update_generated_traces
from vsync.whole_files import whole_file

DESCRIPTION = (
    "Write small applications with their tests, sample traces, scenarios and the manual into a directory. Its "
    "README.md says what to try. Existing files are never overwritten."
)
EXAMPLES = ("vsync examples try-vsync",)
EXIT_CODES = {0: "the directory has all the files", 2: "a file would be overwritten, or cannot be written"}
TOOLING = ("traces/hatch_build.py", "docs/tooling/")
"""The prefixes of files that only serve to build vsync."""

_CODE_OR_LINK = re.compile(
    r"^```.*?^```|`[^`\n]*`|!?\[(?P<text>(?:[^\[\]`]|`[^`\n]*`)*)\]\((?P<target>[^()\s]+)\)", re.DOTALL | re.MULTILINE
)


def add_arguments(parser: argparse.ArgumentParser) -> None:
    """Declare the arguments of the command."""
    parser.add_argument("directory", type=Path, metavar="DIR", help="the directory, which is created if necessary")


def run(arguments: argparse.Namespace, terminal: Terminal) -> Outcome:
    """Run the command."""
    directory: Path = arguments.directory
    missing = _missing(directory)
    for name, content in missing.items():
        (directory / name).parent.mkdir(parents=True, exist_ok=True)
        with whole_file(directory / name) as temporary:
            temporary.write_bytes(content)
    terminal.show(Text(f"{counted(len(missing), 'file')} written to {directory.resolve()}", style="green"))
    terminal.show(Text(), _next_commands(directory, terminal.columns))
    return Outcome(exit=Exit.HOLDS, fields={"directory": str(directory), "written": list(missing)})


def samples() -> Iterator[tuple[str, Path]]:
    """Yield the files to write: the path of each inside the directory, and its source."""
    sources = {"": examples_directory(), "traces/": update_generated_traces(), "docs/": docs_directory()}
    for prefix, start in sources.items():
        for source in sorted(start.rglob("*")):
            inside = source.relative_to(start)
            name = f"{prefix}{inside.as_posix()}"
            is_hidden = any(part.startswith((".", "__")) for part in inside.parts)
            if source.is_file() and not is_hidden and not name.startswith(TOOLING):
                yield name, source


def without_dangling_links(page: str, text: str, names: Collection[str]) -> str:
    """Replace each link of a Markdown page that leads to none of the files `names`, or their folders, by its text."""

    def replace(match: re.Match[str]) -> str:
        target = (match["target"] or "").partition("#")[0]
        if not target or ":" in target:
            return match[0]
        path = posixpath.normpath(posixpath.join(posixpath.dirname(page), target))
        exists = path in names or any(name.startswith(f"{path}/") for name in names)
        return match[0] if exists else match["text"]

    return _CODE_OR_LINK.sub(replace, text)


def _missing(directory: Path) -> dict[str, bytes]:
    """Return the files that the directory lacks, with their contents. Raises InputError if another one differs."""
    sources = dict(samples())
    missing, different = {}, []
    for name, source in sources.items():
        target, content = directory / name, source.read_bytes()
        if name.endswith(".md"):
            content = without_dangling_links(name, content.decode(), sources).encode()
        if not target.exists():
            missing[name] = content
        elif not target.is_file() or target.read_bytes() != content:
            different.append(name)
    if different:
        more = f" and {counted(len(different) - 1, 'other file')}" if len(different) > 1 else ""
        raise InputError(f"{directory}: {different[0]}{more} would be overwritten. Choose another directory")
    return missing


def _next_commands(directory: Path, width: int) -> Text:
    commands = {
        command("cd", directory): "README.md there has more to try",
        "vsync check traces/good/service": "checks traces",
        "vsync scenario flush": "runs scenarios",
        "pytest test_seats.py": "tests an application (needs pytest)",
    }
    if directory.resolve() == Path.cwd():
        del commands[command("cd", directory)]
    return suggested(commands, width)
