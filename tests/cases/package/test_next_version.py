"""The command that begins the version after a release."""

import pytest

from support.next_version import BROKEN, CHANGELOG, COMMITS, VERSION, edited_texts

RELEASED = {
    COMMITS: "# Each release\n0.8.0 abc\n",
    BROKEN: '# The examples\n\n"README.md" = "Pass a name."\n',
    VERSION: '__version__ = "0.9.0"\n',
    CHANGELOG: "# Changelog\n\n## 0.9.0\n\nNew.\n\n## 0.8.0\n",
}


def test_the_release_is_listed_and_the_next_version_begins():
    assert edited_texts(RELEASED, "def", RELEASED[VERSION]) == {
        COMMITS: "# Each release\n0.8.0 abc\n0.9.0 def\n",
        BROKEN: "# The examples\n",
        VERSION: '__version__ = "0.10.0.dev0"\n',
        CHANGELOG: "# Changelog\n\n## Unreleased\n\n## 0.9.0\n\nNew.\n\n## 0.8.0\n",
    }


def test_a_second_run_is_refused():
    with pytest.raises(SystemExit, match="has begun already"):
        edited_texts(edited_texts(RELEASED, "def", RELEASED[VERSION]), "def", RELEASED[VERSION])


def test_the_commit_of_another_version_is_refused():
    with pytest.raises(SystemExit, match=r"has version 0\.8\.0"):
        edited_texts(RELEASED, "abc", '__version__ = "0.8.0"\n')
