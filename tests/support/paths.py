"""Where the tests find the files of the checkout."""

import re
from pathlib import Path

ROOT = Path(__file__).parents[2]
DATA = ROOT / "tests" / "data"
"""What old releases have written, in a folder for each."""


def release_order(release):
    """The key by which releases sort. As text, 0.10.0 would come before 0.9.0."""
    return [int(number) for number in re.findall(r"\d+", release)]


def of_each_release(name):
    """Return the file of each release that has it, oldest first. In its name, `{}` stands for the release."""
    releases = sorted((folder.name for folder in DATA.iterdir() if folder.is_dir()), key=release_order)
    paths = {release: DATA / release / name.format(release) for release in releases}
    return {release: path for release, path in paths.items() if path.exists()}
