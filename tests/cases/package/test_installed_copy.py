"""A check in a checkout sees the checkout: pytest refuses to test a copy that differs from `src` or `spec`."""

import os
import shutil
import subprocess
import sys
from pathlib import Path

import pytest

from support.installed_copy import OVERRIDE, PACKAGES
from support.paths import ROOT

pytestmark = pytest.mark.versions


@pytest.fixture
def checkout(tmp_path: Path) -> Path:
    """A checkout with the real settings and plugins, but tiny packages; and their copy in `site-packages` beside it."""
    root = tmp_path / "checkout"
    (root / "tests" / "support").mkdir(parents=True)
    shutil.copy(ROOT / "pyproject.toml", root)
    for name in ("__init__", "installed_copy"):
        shutil.copy(ROOT / "tests" / "support" / f"{name}.py", root / "tests" / "support")
    for name in ("effort", "durations", "selection", "time_limit"):
        (root / "tests" / "support" / f"{name}.py").write_text("import vsync.flush\n")
    (root / "tests" / "test_it.py").write_text("def test_it(): pass\n")
    for package in PACKAGES:
        (root / "src" / package).mkdir(parents=True)
        for module in ("__init__", "flush"):
            (root / "src" / package / f"{module}.py").write_text("# as installed\n")
    shutil.copytree(root / "src", tmp_path / "site-packages")
    (root / "spec").mkdir()
    (root / "spec" / "Flush.tla").write_text("\\* as installed\n")
    shutil.copytree(root / "spec", tmp_path / "site-packages/vsync/_data/spec")
    (root / "tests/models/system").mkdir(parents=True)
    (root / "tests/models/system/loop.py").write_text("# as installed\n")
    shutil.copytree(root / "tests/models", tmp_path / "site-packages/vsync/_data/tests/models")
    (tmp_path / "site-packages/vsync/_data/traces").mkdir(parents=True)
    (tmp_path / "site-packages/vsync/_data/traces/hatch_build.py").touch()
    return root


def run_pytest(checkout: Path, imported: str = "../site-packages", **variables: str) -> subprocess.CompletedProcess:
    environment = {name: value for name, value in os.environ.items() if not name.startswith(("PYTEST_", OVERRIDE))}
    environment |= {"PYTHONPATH": str(checkout / imported), "PYTEST_DISABLE_PLUGIN_AUTOLOAD": "1", **variables}
    words = [sys.executable, "-m", "pytest", "-p", "xdist", "-n0"]
    return subprocess.run(words, cwd=checkout, env=environment, capture_output=True, text=True, check=False)


def test_a_copy_with_the_same_python_is_tested(checkout: Path) -> None:
    """The gate relies on that. What an editor leaves behind is no difference."""
    for backup in ("src/vsync/flush.py~", "spec/.Flush.tla.swp"):
        (checkout / backup).touch()
    assert "1 passed" in run_pytest(checkout).stdout


@pytest.mark.parametrize(
    "path",
    [
        *("src/vsync/flush.py", "src/vsync_dev/new.py", "../site-packages/vsync/removed.py", "src/vsync/page.js"),
        *("spec/Flush.tla", "spec/models.toml", "../site-packages/vsync/_data/spec/MCRemoved.cfg"),
        "tests/models/system/loop.py",
    ],
    ids=os.path.basename,
)
def test_pytest_stops_if_a_file_is_edited_new_or_removed(checkout: Path, path: str) -> None:
    """It names the file and the remedy, and runs no test."""
    (checkout / path).write_text("# edited\n")
    done = run_pytest(checkout)
    assert done.returncode == pytest.ExitCode.USAGE_ERROR
    assert f"in which {Path(path).name} differs" in done.stderr
    assert 'pip install -e ".[test]"' in done.stderr
    assert done.stdout == ""


def test_the_specification_of_another_checkout_is_compared_too(checkout: Path) -> None:
    """A second worktree may share the environment of the first."""
    shutil.copytree(checkout, checkout.with_name("first"))
    assert "1 passed" in run_pytest(checkout, "../first/src").stdout
    (checkout / "spec/Flush.tla").write_text("edited\n")
    assert "in which Flush.tla differs" in run_pytest(checkout, "../first/src").stderr


def test_pytest_stops_before_it_imports_what_the_copy_lacks(checkout: Path) -> None:
    """Otherwise a `git pull` could end in an ImportError that hides the remedy."""
    (checkout / "../site-packages/vsync/flush.py").unlink()
    assert "pip install -e" in run_pytest(checkout).stderr


def test_an_edit_is_tested_after_the_remedy(checkout: Path) -> None:
    (checkout / "src/vsync/flush.py").write_text("# edited\n")
    assert "1 passed" in run_pytest(checkout, "src").stdout


def test_a_variable_turns_the_check_off(checkout: Path) -> None:
    (checkout / "src/vsync/flush.py").write_text("# edited\n")
    assert "1 passed" in run_pytest(checkout, **{OVERRIDE: "1"}).stdout


def test_an_editable_installation_reads_the_folders_of_the_checkout(tmp_path: Path) -> None:
    """pip also puts the wheel's copies of them into `site-packages`, which comes first on the path. Those get stale."""
    for name in ("spec", "traces", "docs"):
        (tmp_path / "vsync" / "_data" / name).mkdir(parents=True)
    code = "from vsync.files.locate import *; print(spec_directory(), traces_directory(), docs_directory(), sep='\\n')"
    environment = os.environ | {"PYTHONPATH": os.pathsep.join([str(tmp_path), str(ROOT / "src")])}
    found = subprocess.check_output([sys.executable, "-P", "-c", code], env=environment, text=True)
    assert found.splitlines() == [str(ROOT.resolve() / name) for name in ("spec", "traces", "docs")]
