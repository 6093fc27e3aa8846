"""Specifications that several tests share."""

import pytest

from vsync.tla import Specification


class Kept(Specification):
    """Keeps its JVM, where a test would replace it."""

    def _close(self):
        pass


@pytest.fixture(scope="module")
def keep(tmp_path_factory):
    """Return a function that makes a specification of a module's name and body. Its JVM lasts as long as this file."""
    made = []

    def keep(name, body):
        path = tmp_path_factory.mktemp(name) / f"{name}.tla"
        path.write_text(f"---- MODULE {name} ----\nEXTENDS Naturals, Sequences, FiniteSets\n{body}\n====\n")
        made.append(Kept(path))
        return made[-1]

    yield keep
    for each in made:
        Specification._close(each)
