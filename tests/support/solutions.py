"""The right solutions of the assignments, and typical wrong ones."""

import tomllib
from pathlib import Path

SOLUTIONS = Path(__file__).parents[1] / "cases" / "learn" / "course" / "solutions"


def mistakes():
    """Return each typical mistake by its assignment and name."""
    table = tomllib.loads((SOLUTIONS / "mistakes.toml").read_text(encoding="utf-8"))
    return {(assignment, name): each for assignment, some in table.items() for name, each in some.items()}


def write_solution(assignment, folder, replace=()):
    """Write a submission into a folder, with each pair of texts replaced, and return the folder."""
    text = (SOLUTIONS / f"{assignment}.py").read_text(encoding="utf-8")
    for old, new in replace:
        assert text.count(old) == 1, old
        text = text.replace(old, new)
    folder.mkdir(parents=True, exist_ok=True)
    (folder / ("store.py" if assignment == "store" else "node.py")).write_text(text, encoding="utf-8")
    if assignment in ("total", "flush"):
        (folder / "causal.py").write_bytes((SOLUTIONS / "causal.py").read_bytes())
    return folder
