"""Each package imports only earlier layers, nothing imports `vsync.dev`, and the node uses only the site's methods."""

import ast
from collections.abc import Iterator
from pathlib import Path

import pytest

import vsync
from vsync.site import Site
from vsync.types import Address

SOURCE = Path(vsync.__file__).parent

LAYERS = [
    *("compat", "public", "errors", "version", "locate", "jobs"),
    *("types", "actions", "symbol_table", "messages", "effects", "requests", "wire"),
    *("protocols", "site"),
    *("traces", "check", "show"),
    *("node", "tools", "blocking"),
    *("sim", "testing"),
    *("engines", "prove"),
    "conform",
    *("examples", "learn", "course", "campaign", "cli", "__main__"),
    "dev",
]
"""The modules and packages in src/vsync/, from the bottom up. The commands in cli/dev belong to the layer dev."""


def layer_of(module: str) -> str:
    """Return the layer of a module, or of a name in it. What `vsync` itself exports belongs to the node."""
    parts = module.split(".")[1:]
    if parts[:2] == ["cli", "dev"]:
        return "dev"
    return "errors" if parts == ["__version__"] else "node" if not parts or parts[0] in vsync.__all__ else parts[0]


def imports_in(tree: ast.AST) -> Iterator[str]:
    """Yield everything of vsync that a file imports, including imports in functions."""
    for node in ast.walk(tree):
        if isinstance(node, ast.ImportFrom) and node.module and node.module.split(".")[0] == "vsync":
            yield from (f"{node.module}.{name.name}" for name in node.names)
        elif isinstance(node, ast.Import):
            yield from (name.name for name in node.names if name.name.split(".")[0] == "vsync")


def upward_imports(source: Path) -> Iterator[str]:
    """Yield each import from a later layer, and each file that is in no layer."""
    for file in sorted(source.rglob("*.py")):
        if "_data" in file.parts or file == source / "__init__.py":
            continue
        path = file.relative_to(source)
        if (here := layer_of(".".join(["vsync", *path.with_suffix("").parts]))) not in LAYERS:
            yield f"{path.as_posix()} is in no layer"
            continue
        for module in imports_in(ast.parse(file.read_text(encoding="utf-8"))):
            last = "cli" if here == "compat" else here  # old names may refer to anything, once they are used
            if layer_of(module) not in LAYERS[: LAYERS.index(last) + 1]:
                yield f"{path.as_posix()} imports {module}"


@pytest.mark.slow
def test_a_layer_imports_only_earlier_layers() -> None:
    """Since dev is the last layer, only its own commands import it."""
    assert list(upward_imports(SOURCE)) == []


def test_an_upward_import_is_found(tmp_path: Path) -> None:
    """The check sees imports at the top of a file and in functions, unlisted modules, and uses of dev."""
    files = {
        "attic.py": "",
        "cli/demo.py": "from vsync.dev import tools\nfrom vsync.cli.dev import bench\n",
        "cli/dev/bench.py": "from vsync.dev import bench\nfrom vsync.cli import terminal\n",
        "traces/format.py": "from vsync.errors import InputError\nfrom vsync.check import checker\n",
        "types.py": "def late():\n    import vsync.sim.world\n",
    }
    for name, text in files.items():
        (tmp_path / name).parent.mkdir(exist_ok=True)
        (tmp_path / name).write_text(text)
    assert list(upward_imports(tmp_path)) == [
        "attic.py is in no layer",
        "cli/demo.py imports vsync.dev.tools",
        "cli/demo.py imports vsync.cli.dev.bench",
        "traces/format.py imports vsync.check.checker",
        "types.py imports vsync.sim.world",
    ]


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
    assert {name: found for name, found in uses.items() if found} == {}
