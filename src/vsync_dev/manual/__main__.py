"""`python -m vsync_dev.manual --write` renews the generated parts of the pages; with a PAGE, it prints that in full."""

import argparse
import sys
from pathlib import Path

from vsync.errors import InputError
from vsync.locate import docs_directory
from vsync.traces.writer import whole_file
from vsync_dev.checkout import checkout_tests
from vsync_dev.manual.filling import filled, filled_as_installed, to_store


def outdated_pages(docs: Path) -> dict[Path, str]:
    """Return the new text of each page whose generated parts are not what the source now says."""
    outdated = {}
    for path in sorted(docs.rglob("*.md")):
        page, text = path.relative_to(docs).as_posix(), path.read_text(encoding="utf-8")
        try:
            current = to_store(text, page)
        except InputError as error:
            raise InputError(f"{page}: {error}") from None
        if current != text:
            outdated[path] = current
    return outdated


def write_pages(docs: Path) -> None:
    """Renew the pages that are out of date, and print their names."""
    for path, text in outdated_pages(docs).items():
        with whole_file(path) as temporary:
            temporary.write_bytes(text.encode())
        print(f"wrote {path.relative_to(docs.parent).as_posix()}")


def in_full(path: Path) -> str:
    """Return a page with all the generated parts that can be made here."""
    if path.suffix != ".md" or not path.is_file():
        raise InputError(f"{path} is not a page of the manual: give a path such as concepts/verification.md")
    text = path.read_text(encoding="utf-8")
    try:
        return filled(text) if (checkout_tests() / "properties" / "docs").is_dir() else filled_as_installed(text)
    except ModuleNotFoundError:
        return filled_as_installed(text)


def main() -> None:
    """Do what the command line asks for."""
    parser = argparse.ArgumentParser(
        prog="python -m vsync_dev.manual", description="Renew the generated tables of the manual, or print a page."
    )
    task = parser.add_mutually_exclusive_group(required=True)
    task.add_argument("page", nargs="?", metavar="PAGE", help="print this page below docs/, with all its tables")
    task.add_argument("--write", action="store_true", help="renew the tables that are stored in the pages")
    arguments, docs = parser.parse_args(), docs_directory()
    try:
        if not arguments.write:
            sys.stdout.buffer.write(in_full(docs / arguments.page.removeprefix("docs/")).encode())
        elif docs.resolve() == checkout_tests().resolve().parent / "docs":
            write_pages(docs)
        else:
            parser.error('--write needs an editable installation: run `pip install -e ".[test]"` in a checkout')
    except InputError as error:
        parser.error(str(error))


if __name__ == "__main__":
    main()
