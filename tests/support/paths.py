"""Where the tests find the files of the checkout."""

from pathlib import Path

from packaging.version import Version

ROOT = Path(__file__).parents[2]
DATA = ROOT / "tests" / "data"
"""What old releases have written, in a folder for each."""


def of_each_release(name):
    """Return the file of each release that has it, oldest first. In its name, `{}` stands for the release."""
    releases = sorted(folder.name for folder in DATA.iterdir() if folder.is_dir())
    releases.sort(key=Version)  # as text, 0.10.0 comes before 0.9.0
    paths = {release: DATA / release / name.format(release) for release in releases}
    return {release: path for release, path in paths.items() if path.exists()}
