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
from vsync.conform.starters import PYTHON_STARTER
from vsync.files.locate import docs_directory, examples_directory
from vsync.outputs import nothing, write_unnamed
from vsync.sim.generated_traces import update_generated_traces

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
    written = write_unnamed(_files_for(directory), nothing, "choose another directory")
    missing = [path.relative_to(directory).as_posix() for path in written]
    terminal.show(Text(f"{counted(len(missing), 'file')} written to {directory.resolve()}", style="green"))
    terminal.show(Text(), _next_commands(directory, terminal.columns))
    return Outcome(exit=Exit.HOLDS, fields={"directory": str(directory), "written": missing})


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
    yield "token_abcast/starter.py", PYTHON_STARTER  # the example's program imports its links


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


def _files_for(directory: Path) -> dict[Path, bytes]:
    """Return the content of each file that the directory is to have."""
    sources = dict(samples())
    files = {}
    for name, source in sources.items():
        content = source.read_bytes()
        if name.endswith(".md"):
            content = without_dangling_links(name, content.decode(), sources).encode()
        files[directory / name] = content
    return files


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
