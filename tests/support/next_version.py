"""Begins the version after a release. In the folder `tests`, run `python -m support.next_version COMMIT`.

COMMIT is the one that was released. While the version lacks `.dev0`, that is the last commit that has landed, so
`HEAD` will do until you have made one of your own. Run it before a change of behavior lands, since replays are strict
with files of the same version. It does four things:

- It adds the commit to `release_commits.txt`, for the tests that run the release beside the present code.
- It stores the examples of the release's manual, in the place of those of the release before.
- It empties `broken_examples.toml`, which is about those.
- It raises the version to the next `.dev0`, and begins the changelog with `## Unreleased`.
"""

import argparse
import re
import subprocess
import tempfile
from pathlib import Path

from support import released_examples
from support.paths import ROOT
from support.previous_release import unpack

COMMITS = "tests/support/release_commits.txt"
BROKEN = "tests/support/broken_examples.toml"
VERSION = "src/vsync/version.py"
CHANGELOG = "docs/changelog.md"


def edited_texts(texts: dict[str, str], commit: str, version_file_of_commit: str) -> dict[str, str]:
    """Return the new texts of the four files, or exit if the commit is not the release of the present version."""
    version, released = _version_in(texts[VERSION]), _version_in(version_file_of_commit)
    if ".dev" in version:
        raise SystemExit(f"{version} has begun already: run this once, after a release")
    if released != version:
        raise SystemExit(f"that commit has version {released}: name the commit that was released as {version}")
    heading = f"\n## {version}\n"
    if heading not in texts[CHANGELOG]:
        raise SystemExit(f"the changelog has no section {version}: add it first")
    major, minor, _patch = version.split(".")
    return {
        COMMITS: f"{texts[COMMITS]}{version} {commit}\n",
        BROKEN: "".join(line for line in texts[BROKEN].splitlines(keepends=True) if line.startswith("#")),
        VERSION: texts[VERSION].replace(f'"{version}"', f'"{major}.{int(minor) + 1}.0.dev0"'),
        CHANGELOG: texts[CHANGELOG].replace(heading, f"\n## Unreleased\n{heading}"),
    }


def _version_in(text: str) -> str:
    return re.findall(r'^__version__ = "(.+)"$', text, re.MULTILINE)[0]


def _git(*arguments: str) -> str:
    result = subprocess.run(["git", *arguments], cwd=ROOT, capture_output=True, text=True)
    if result.returncode:
        raise SystemExit(f"git cannot find that release: {result.stderr.strip()}")
    return result.stdout


def main() -> None:
    parser = argparse.ArgumentParser(prog="python -m support.next_version", description="Begin the next version.")
    parser.add_argument("commit", help="the commit that has been released: the last one before yours")
    commit = _git("rev-parse", "--verify", f"{parser.parse_args().commit}^{{commit}}").strip()
    texts = {name: (ROOT / name).read_text(encoding="utf-8") for name in (COMMITS, BROKEN, VERSION, CHANGELOG)}
    released = _git("show", f"{commit}:{VERSION}")
    texts = edited_texts(texts, commit, released)
    with tempfile.TemporaryDirectory() as folder:
        released_examples.record(_version_in(released), unpack(Path(folder), commit, "README.md", "docs"))
    for name, text in texts.items():
        (ROOT / name).write_text(text, encoding="utf-8")
    print(f"Version {_version_in(texts[VERSION])} has begun. Review the changes with `git diff`, and commit them.")


if __name__ == "__main__":
    main()
