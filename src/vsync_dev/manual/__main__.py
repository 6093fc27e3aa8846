"""`python -m vsync_dev.manual --write` renews the generated parts of the pages; with a PAGE, it prints that page."""

import argparse
import sys
from pathlib import Path

from vsync.errors import InputError
from vsync.files.locate import docs_directory
from vsync.files.whole_files import whole_file
from vsync_dev.checkout import checkout_tests
from vsync_dev.manual.filling import filled


def outdated_pages(docs: Path) -> dict[Path, str]:
    """Return the new text of each page whose generated parts are not what the source now says."""
    outdated = {}
    for path in (*sorted(docs.rglob("*.md")), *docs.parent.glob("spec/checks/README.md")):
        page, text = path.relative_to(docs.parent).as_posix(), path.read_text(encoding="utf-8")
        try:
            current = filled(text)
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


def is_in_checkout(docs: Path) -> bool:
    """Whether these are the pages of a checkout, and not the copy in an installed package."""
    return docs.resolve() == checkout_tests().resolve().parent / "docs"


def current_text(docs: Path, page: str) -> str:
    """Return a page with its parts renewed. Outside a checkout with the extra `test`, return it as it is stored."""
    path = docs / page.removeprefix("docs/")
    if path.suffix != ".md" or not path.is_file():
        raise InputError(f"{path} is not a page of the manual: give a path such as concepts/verification.md")
    text = path.read_text(encoding="utf-8")
    try:
        return filled(text) if is_in_checkout(docs) else text
    except ModuleNotFoundError:
        return text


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
            sys.stdout.buffer.write(current_text(docs, arguments.page).encode())
        elif is_in_checkout(docs):
            write_pages(docs)
        else:
            parser.error('--write needs an editable installation: run `pip install -e ".[test]"` in a checkout')
    except InputError as error:
        parser.error(str(error))


if __name__ == "__main__":
    main()
