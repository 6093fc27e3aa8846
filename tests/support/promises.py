"""What the first release offered, from `released.toml`, and a check for JSON keys that have disappeared since."""

import tomllib
from collections.abc import Mapping, Sequence
from pathlib import Path
from typing import Any

RELEASED = tomllib.loads(Path(__file__).with_name("released.toml").read_text(encoding="utf-8"))


def missing_keys(written: Mapping[str, Any]) -> list[str]:
    """Return the keys that a command wrote with `--json` in the first release and has not written now.

    A null or an empty list has no keys that could be missing.
    """
    promised = [*RELEASED["json"]["every"], *RELEASED["json"][written["command"]]]
    return [path for path in promised if not _has(written, path.split("."))]


def _has(value: Any, path: Sequence[str]) -> bool:
    if value is None or not path:
        return True
    name, *rest = path
    key = name.removesuffix("[]")
    if not isinstance(value, dict) or key not in value:
        return False
    return all(_has(each, rest) for each in (value[key] if name != key else [value[key]]))
