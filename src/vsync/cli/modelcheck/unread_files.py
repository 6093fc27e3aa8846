"""Warns of the files that the author of a specification has added or edited, but that a check has not read.

`vsync models` and `vsync verify` print these warnings.
"""

import os
from collections.abc import Collection, Iterator, Sequence
from pathlib import Path

from vsync.cli.layout import command
from vsync.files.locate import edited_source
from vsync.modelcheck.catalog.models import Model
from vsync.modelcheck.catalog.unread import (
    edited_checkout,
    smallest_readers,
    tables_in_environments,
    unlisted_configurations,
    unread_edits,
    unused_modules,
)


def ignored_checkout(directory: Path | None) -> str:
    """Return a sentence if no directory was given, although the working directory has an edited specification."""
    spec = None if directory else edited_checkout(Path.cwd())
    if spec is None:
        return ""
    option = command("--spec-directory", os.path.relpath(spec))
    return f"{spec} differs from the bundled specification, and is not being read. To check it, add {option}"


def ignored_source() -> str:
    """Return a sentence if the working directory is in a checkout whose Python is not the code that is running."""
    edited = edited_source(Path.cwd())
    if edited is None:
        return ""
    checkout, source = edited
    install = command("pip", "install", "-e", os.path.relpath(checkout))
    return f"{source} differs from the installed vsync, and is not being run. To check it, first run {install}"


def skipped_environments(directory: Path | None) -> Iterator[str]:
    """Yield a sentence for each virtual environment in the directory that has a list of the author's models."""
    for environment, table in tables_in_environments(directory).items() if directory else ():
        yield (
            f"{environment} is skipped, because its pyvenv.cfg makes it a virtual environment of Python. "
            f"To check the models of {table}, move them out of it."
        )


def unlisted(directory: Path | None, known: Sequence[Model]) -> Iterator[str]:
    """Yield a sentence for each configuration in the directory that no table names."""
    for path in unlisted_configurations(known, directory) if directory else ():
        yield f"{path} was not checked, because it has no table in models.toml: add one, or move the file away"


def unused(directory: Path | None, known: Sequence[Model]) -> Iterator[str]:
    """Yield a sentence for each new module that no model uses, unless `unlisted` names its configuration.

    These are only warnings, because such a module may be a proof or a library.
    """
    if directory is None:
        return
    configurations = unlisted_configurations(known, directory)
    for path in unused_modules(known, directory):
        if path.with_suffix(".cfg") in configurations:
            continue
        yield f"{path} was not checked, because no model uses it. If TLC should check it, add a table to models.toml."


def without_reader(directory: Path | None, known: Sequence[Model]) -> Iterator[str]:
    """Yield a sentence for each edited module that no model reads at all.

    This replaces `unread` for `--changed`, where each model has either run now or is unchanged since its last run.
    """
    edits = unread_edits(directory, ()) if directory else []
    return unread(directory, known, smallest_readers(edits, known))


def unread(directory: Path | None, known: Sequence[Model], read: Collection[Path]) -> Iterator[str]:
    """Yield a sentence for each edited module that is not among the files `read`."""
    paths = unread_edits(directory, read) if directory else []
    readers = smallest_readers(paths, known)
    for path in paths:
        if model := readers.get(path):
            check = command("vsync", "models", model.name, "--spec-directory", str(directory))
            yield f"{path} is edited, but none of the selected models reads it: run, for example, {check}"
        else:
            yield f"{path} is edited, but was not read: restore it, or check models by name with vsync models"
