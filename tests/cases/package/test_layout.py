"""Folders are small and say what is in them, and the node uses only the site's methods."""

import ast
import re
from pathlib import Path

import pytest

import vsync
from support.paths import ROOT
from vsync.site import Site
from vsync.types import Address

SOURCE = Path(vsync.__file__).parent
FILES_MAX = 25
FOLDERS = [path for path in sorted((ROOT / "src").rglob("*")) if path.is_dir() and path.name != "__pycache__"]
PACKAGES = [folder for folder in FOLDERS if any(folder.glob("*.py"))]


def test_a_folder_of_the_source_can_be_taken_in_at_a_glance() -> None:
    sizes = {folder: sum(path.is_file() for path in folder.iterdir()) for folder in FOLDERS}
    assert {folder: size for folder, size in sizes.items() if size > FILES_MAX} == {}


@pytest.mark.parametrize("package", PACKAGES, ids=lambda folder: folder.relative_to(ROOT / "src").as_posix())
def test_the_opening_docstring_of_a_package_names_all_its_parts(package: Path) -> None:
    """A newcomer finds a behaviour from these docstrings, so a new module needs a sentence there."""
    docstring = ast.get_docstring(ast.parse((package / "__init__.py").read_text(encoding="utf-8"))) or ""
    code_and_tables = re.findall(r"`[^`]+`|^ {4}.*", docstring.replace("``", "`"), re.MULTILINE)
    named = set(re.findall(r"\w+", " ".join(code_and_tables)))
    parts = [*package.glob("[!_]*.py"), *(folder for folder in PACKAGES if folder.parent == package)]
    assert docstring
    assert sorted({part.stem for part in parts} - named) == []


def test_one_function_starts_the_jvm() -> None:
    starting = [file.name for file in (ROOT / "src").rglob("*.py") if b"startJVM" in file.read_bytes()]
    assert starting == ["start.py"]


@pytest.mark.parametrize("name", ["models", "properties"])
def test_the_readme_of_a_folder_of_tests_lists_each_file(name: str) -> None:
    """An example that belongs in `tests/cases` would have no row there."""
    folder = ROOT / "tests" / name
    linked = set(re.findall(r"\]\(([\w/]*test_\w+\.py)\)", (folder / "README.md").read_text(encoding="utf-8")))
    assert {path.relative_to(folder).as_posix() for path in folder.rglob("test_*.py")} == linked


def test_the_folders_of_the_examples_mirror_the_source() -> None:
    cases = ROOT / "tests" / "cases"
    folders = {path.parent.relative_to(cases) for path in cases.rglob("test_*.py")}
    assert {folder.as_posix() for folder in folders if not (SOURCE / folder).is_dir()} == {"dev", "docs", "package"}


def parts_of_the_site_in(text: str) -> list[str]:
    """Return each use of an instance attribute of something called `site`, other than its address."""
    parts = vars(Site(Address.of_site(1), None)).keys() - {"who"}
    attributes = [node for node in ast.walk(ast.parse(text)) if isinstance(node, ast.Attribute) and node.attr in parts]
    return [ast.unparse(node) for node in attributes if ast.unparse(node.value).endswith("site")]


def test_the_node_reaches_the_site_through_methods_only() -> None:
    """The site may then change its parts without a change in the node."""
    assert parts_of_the_site_in("self._site.views.view, site.groups, site.who, status.groups, site.votes()") == [
        "site.groups",
        "self._site.views",
    ]
    uses = {file.name: parts_of_the_site_in(file.read_text("utf-8")) for file in (SOURCE / "node").rglob("*.py")}
    del uses["old_recordings.py"]  # no node runs it: a replay has to put the old bugs into those very parts
    assert {name: found for name, found in uses.items() if found} == {}
