"""What version 0.1.0 offered at first: `released.toml` has it, and what is missing of it today is found here."""

import tomllib
from collections.abc import Mapping, Sequence
from pathlib import Path
from typing import Any

RELEASED = tomllib.loads(Path(__file__).with_name("released.toml").read_text(encoding="utf-8"))


def missing_keys(written: Mapping[str, Any]) -> list[str]:
    """Returns the keys that a command wrote with `--json` in 0.1.0 and has not written now.

    What is null or an empty list has no keys that could be missing.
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
