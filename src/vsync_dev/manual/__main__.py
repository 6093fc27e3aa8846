"""`python -m vsync_dev.manual PAGE` prints a page of the manual with its generated parts."""

import argparse
import sys

from vsync.locate import docs_directory
from vsync_dev.checkout import checkout_tests
from vsync_dev.manual.course import MISTAKES
from vsync_dev.manual.filling import filled, filled_as_installed


def main() -> None:
    """Print the page that the command line names."""
    parser = argparse.ArgumentParser(prog="python -m vsync_dev.manual", description="Print a page of the manual.")
    parser.add_argument("page", metavar="PAGE", help="its path below docs/, such as reference/settings.md")
    docs = docs_directory()
    path = docs / parser.parse_args().page.removeprefix("docs/")
    if path.suffix != ".md" or not path.is_file():
        parser.error(f"{path} is not a page of the manual: give a path such as reference/settings.md")
    text = path.read_text(encoding="utf-8")
    try:
        text = filled(text) if (checkout_tests() / MISTAKES).is_file() else filled_as_installed(text)
    except ModuleNotFoundError:
        text = filled_as_installed(text)
    sys.stdout.buffer.write(text.encode())


if __name__ == "__main__":
    main()
