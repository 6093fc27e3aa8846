"""A student's `store.py`, loaded once for each simulated process, so that those share no variables."""

from __future__ import annotations

import importlib.util
import sys
import traceback
from itertools import count
from pathlib import Path
from types import ModuleType
from typing import Final

_NUMBERS: Final = count(1)


def loaded(path: Path) -> ModuleType:
    """Return a new copy of the module, with new copies of the files beside it that it imports."""
    if str(path.parent) not in sys.path:
        sys.path.append(str(path.parent))
    spec = importlib.util.spec_from_file_location(f"{path.stem}_{next(_NUMBERS)}", path)
    assert spec is not None
    assert spec.loader is not None
    sys.modules[spec.name] = module = importlib.util.module_from_spec(spec)
    before = {*sys.modules}
    spec.loader.exec_module(module)
    for name in sys.modules.keys() - before:
        if Path(getattr(sys.modules[name], "__file__", None) or "").is_relative_to(path.parent):
            del sys.modules[name]
    return module


def described(error: BaseException, path: Path) -> tuple[str, list[str]]:
    """Return a sentence about an exception, and the part of its traceback that is in the student's files."""
    from vsync.testing.service_states import SHARED_STATE

    while isinstance(error, BaseExceptionGroup):
        error = error.exceptions[0]
    lines = own_frames(traceback.extract_tb(error.__traceback__), path)
    text = str(error).replace(SHARED_STATE, "")  # here, each has its own copy of the module
    first, *more = f"{type(error).__name__}: {text}".rstrip(": .").splitlines()
    return f"the run ends with {first[:300].rstrip('.:')}", [*more[:20], *lines]


def own_frames(stack: traceback.StackSummary, path: Path) -> list[str]:
    """Return a line for each of the last frames of a stack that are in the student's files."""
    return [
        f"  {Path(frame.filename).relative_to(path.parent)}, line {frame.lineno}, in {frame.name}: {frame.line}"
        for frame in stack
        if Path(frame.filename).is_relative_to(path.parent)
    ][-10:]
