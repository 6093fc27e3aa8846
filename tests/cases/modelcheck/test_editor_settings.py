"""The settings in `.vscode/` let the TLA+ extension run each module of the specification."""

import json
import re
from pathlib import Path

import pytest

from support.paths import ROOT
from vsync.files.locate import spec_directory

SETTINGS = ROOT / ".vscode" / "settings.json"
OTHERS = re.compile(r"(?:EXTENDS|INSTANCE)\s+(\w+(?:\s*,\s*\w+)*)")


def used(module: Path) -> set[str]:
    """The names of the modules that a module extends, or has instances of."""
    text = re.sub(r"\(\*.*?\*\)|\\\*[^\n]*", "", module.read_text(encoding="utf-8"), flags=re.DOTALL)
    return {name for found in OTHERS.findall(text) for name in re.findall(r"\w+", found)}


@pytest.mark.skipif(not SETTINGS.is_file(), reason="the settings are part of a checkout, not of a source distribution")
def test_the_extension_finds_the_modules_that_a_module_needs() -> None:
    """The extension starts TLC in the folder of the module, and looks for others in the folders of its setting."""
    folders = json.loads(SETTINGS.read_text(encoding="utf-8"))["tlaplus.moduleSearchPaths"]
    known = {path.stem for path in spec_directory().rglob("*.tla")}
    for module in spec_directory().rglob("*.tla"):
        waiting, met = [module], {module.stem}
        while waiting:
            for name in used(waiting.pop()) & known - met:
                found = [
                    path for folder in (".", *folders) if (path := module.parent / folder / f"{name}.tla").is_file()
                ]
                assert found, f"{module.name} needs {name}, which is in none of the folders: add its folder"
                waiting.append(found[0])
                met.add(name)
