"""The node uses only the site's methods."""

import ast
from pathlib import Path

import vsync
from vsync.site import Site
from vsync.types import Address

SOURCE = Path(vsync.__file__).parent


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
