"""The bundled models cause no warning, since a user could do nothing about it."""

import pytest

from support.effort import sample
from vsync.files.locate import module_folders, spec_directory
from vsync.modelcheck.catalog.models import load_models
from vsync.modelcheck.tlc.tlc import sany

MODULES = {model.module for model in load_models(spec_directory())}
FOLDERS = sorted({path.parent.relative_to(spec_directory()).as_posix() for path in MODULES})


@pytest.mark.java
@pytest.mark.parametrize("folder", sample(FOLDERS, "checks/rules/scripts"))
def test_the_parser_warns_of_no_module(folder: str) -> None:
    """It warns, for example, if a model extends two modules that define one name."""
    modules = sorted(path for path in MODULES if path.parent == spec_directory() / folder)
    parsed = sany(*modules, library=module_folders(), timeout_seconds=None)
    assert parsed.ok, parsed.message
    assert "*** Warnings" not in parsed.output, parsed.output.partition("*** Warnings")[2][:1000]
