"""Reads and changes TOML files. Each is replaced in one step, so neither a reader nor a crash finds half of one."""

import tomllib
from collections.abc import Mapping
from pathlib import Path
from typing import Any

from vsync.errors import InputError
from vsync.files.text_files import read_text
from vsync.files.whole_files import cannot_write, replacing


def parse_toml(text: str) -> dict[str, Any]:
    """Parses TOML text. Raises ValueError if the text is not valid TOML, or nests too deeply."""
    try:
        return tomllib.loads(text)
    except RecursionError:
        raise ValueError("a value nests too deeply") from None


def tables_in(path: Path) -> dict[str, dict[str, Any]]:
    """Reads a TOML file with models, and returns its tables by name.

    Raises InputError if the file cannot be read, or has a key outside any table.
    """
    try:
        tables = parse_toml(read_text(path, strict=True))
    except OSError as error:
        raise InputError(f"cannot read the list of models {path} ({error}): correct the name") from error
    except ValueError as error:
        raise InputError(f"{path} is not valid TOML: {error}") from error
    for name, table in tables.items():
        if not isinstance(table, dict):
            raise InputError(f"the key {name} is outside the tables of {path.name}: put it into a table")
    return tables


def update_tables(path: Path, tables: Mapping[str, Mapping[str, int | str | None]]) -> list[str]:
    """Sets keys in the tables of a TOML file that people edit, and returns the names of the tables that changed.

    A value of None removes the key. Comments, order and layout stay as they are. Tables that the file lacks are added.
    """
    import tomlkit  # a command that only reads starts sooner without it

    document = tomlkit.parse(read_text(path, strict=True, newline=""))
    changed = []
    for name, keys in tables.items():
        if differing := {key: value for key, value in keys.items() if document.get(name, {}).get(key) != value}:
            changed.append(name)
            table = document.setdefault(name, tomlkit.table())
            for key, value in differing.items():
                if value is None:
                    del table[key]
                else:
                    _set_above_comments(table, key, value)
    if changed:
        replace_file(path, tomlkit.dumps(document))
    return changed


def _set_above_comments(table: Any, key: str, value: int | str) -> None:
    """Sets a key in a tomlkit table, and puts a new key before any comments at the table's end.

    tomlkit treats the comment above the next table as the end of this table. A new key would otherwise land between
    that comment and the table that it describes.
    """
    from tomlkit.items import Comment, Table, Whitespace

    body = table.value.body if isinstance(table, Table) and key not in table else []
    ending: list[Any] = []
    while body and isinstance(body[-1][1], Comment | Whitespace):
        ending.insert(0, body.pop())
    table[key] = value
    body += ending


def replace_file(path: Path, text: str) -> None:
    """Replaces the content of a file in one step. Raises InputError if it cannot be written."""
    try:
        with replacing(path) as partial:
            partial.write_text(text, encoding="utf-8", newline="")
    except OSError as error:
        raise cannot_write(path, error, otherwise="make its directory writable") from error
