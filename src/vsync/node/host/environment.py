"""Reads the settings of a node from arguments, environment variables and a TOML file, as people write them."""

from __future__ import annotations

import os
import tomllib
from collections.abc import Callable, Mapping, Sequence
from pathlib import Path
from typing import Any, Final, TypedDict

import msgspec

from vsync.errors import InputError
from vsync.node.values.settings import PREFIX, Settings, without_scheme

_LISTS: Final = ("cluster", "join", "machines", "keys")
_ADDRESSES: Final = ("address", "cluster", "join", "listen", "metrics")
_PATHS: Final = ("socket", "directory", "keys", "trace", "journal")
_SWITCHES: Final = ("insecure", "new", "steps", "trust_refusals", "voting")
_TRUTH: Final = {"yes": True, "on": True, "no": False, "off": False}


class SettingsArguments(TypedDict, total=False):
    """The keyword arguments of ``run`` and ``Node``: the fields of ``Settings``, and ``config``.

    ``config`` names a TOML file with further settings. A list may also be one comma-separated string. An argument that
    is None counts as not given.
    """

    config: str | os.PathLike[str] | None
    address: str | None
    cluster: Sequence[str] | None
    machines: Sequence[str] | None
    socket: str | os.PathLike[str] | None
    directory: str | os.PathLike[str] | None
    listen: str | None
    keys: Sequence[str | os.PathLike[str]] | os.PathLike[str] | None
    insecure: bool | None
    new: bool | None
    trace: str | os.PathLike[str] | None
    steps: bool | None
    journal: str | os.PathLike[str] | None
    rotate_bytes: int | None
    rotate_files: int | None
    metrics: str | None
    unread_bytes_max: int | None
    unread_seconds_max: float | None
    failure_seconds: float | None
    lease_seconds: float | None
    trust_refusals: bool | None
    processes_max: int | None
    join: Sequence[str] | None
    voting: bool | None


def settings_of(given: Mapping[str, Any], environment: Mapping[str, str] = os.environ) -> Settings:
    """Combine arguments, the environment and the ``config`` file, in that precedence, or raise ``InputError``."""
    names = (*Settings.__struct_fields__, "config")
    values = {name: value for name in names if (value := environment.get(PREFIX + name.upper()))}
    chosen: dict[str, Any] = values | {name: _plain(value) for name, value in given.items() if value is not None}
    if "config" in chosen:
        chosen = _read(Path(expanded(chosen.pop("config")))) | chosen
    for name in _LISTS:
        if isinstance(chosen.get(name), str):
            text = chosen[name]
            chosen[name] = text.replace(",", " ").split() if name in _ADDRESSES else split_list(text)
    _rewrite(chosen, _ADDRESSES, without_scheme)
    _rewrite(chosen, _PATHS, expanded)
    _rewrite(chosen, _SWITCHES, lambda text: _TRUTH.get(text.strip().lower(), text.strip()))
    try:
        return msgspec.convert(chosen, Settings, strict=False)
    except msgspec.ValidationError as error:
        raise InputError(f"invalid setting: {error}. The settings are {', '.join(names)}") from None


def key_files(keys: Sequence[str | os.PathLike[str]] | None) -> list[str]:
    """Return the key files that a caller has named; by default, those in ``VSYNC_KEYS``."""
    files = split_list(os.environ.get(PREFIX + "KEYS", "")) if keys is None else keys
    return [expanded(os.fspath(file)) for file in ([files] if isinstance(files, str | os.PathLike) else files)]


def split_list(text: str) -> list[str]:
    """Return the elements of a setting that is written with commas."""
    return [each.strip() for each in text.split(",") if each.strip()]


def expanded(path: str) -> str:
    """Replace a leading ``~`` by the home directory, unless a file or folder has that very name.

    Earlier releases took the path literally, and their data directories must still open.
    """
    return path if os.path.exists(path) else os.path.expanduser(path)


def _rewrite(values: dict[str, Any], names: Sequence[str], change: Callable[[str], object]) -> None:
    """Apply ``change`` to the text of these settings, also in lists. Values of other types are reported later."""
    for name in values.keys() & names:
        if isinstance(value := values[name], list):
            values[name] = [change(each) if isinstance(each, str) else each for each in value]
        elif isinstance(value, str):
            values[name] = change(value)


def _plain(value: Any) -> Any:
    if isinstance(value, list | tuple):
        return [_plain(each) for each in value]
    return os.fspath(value) if isinstance(value, os.PathLike) else value


def _read(path: Path) -> dict[str, Any]:
    try:
        data = path.read_bytes()
        return tomllib.loads(data.decode("utf-16" if data[:2] in (b"\xff\xfe", b"\xfe\xff") else "utf-8-sig"))
    except (OSError, ValueError) as error:
        raise InputError(f"cannot read settings from the TOML file {path}: {error}") from None
