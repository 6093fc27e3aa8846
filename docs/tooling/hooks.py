"""MkDocs hooks that add to the site the generated parts, the API documentation, and the linked source files."""

from __future__ import annotations

import inspect
import json
import os
import re
from importlib import import_module
from pathlib import Path

from mkdocs.config.defaults import MkDocsConfig
from mkdocs.structure.files import File, Files, InclusionLevel
from mkdocs.structure.pages import Page

from vsync.public import has_public_constructor, public_members
from vsync_dev.manual.filling import filled

DOCS = Path(__file__).resolve().parents[1]
ROOT = DOCS.parent
SOURCE_LINK = re.compile(r"\]\((?!\w+:)([^)#\s]+(?:\.(?:tla|py|go|json|toml|yml|sh|story)|/README\.md))\)")
API_ROW = re.compile(r"^\| `(vsync[\w.]*)\.(\w+)` \|", re.MULTILINE)
SEARCH_BOOST = {"operations/": 2, "contributing/": 0.5, "reference/api/callbacks": 0.1, "reference/models": 0.1}
"""The weight of some pages in search results; that of the others is 1."""


def on_files(files: Files, config: MkDocsConfig) -> Files:
    """Add a page for each source file that the manual links to."""
    pages = {DOCS / page.src_uri: filled(page.content_string) for page in files.documentation_pages()}
    linked = {(page.parent / link).resolve() for page, text in pages.items() for link in SOURCE_LINK.findall(text)}
    for path in sorted(linked):
        name = path.relative_to(ROOT).as_posix()
        code = f"`````{path.suffix[1:]}\n{path.read_text('utf-8')}`````"
        content = f"---\nsearch:\n  exclude: true\nhide: [navigation, toc]\n---\n# {name}\n\n{code}\n"
        files.append(File.generated(config, _page_of(path), content=content, inclusion=InclusionLevel.NOT_IN_NAV))
    return files


def on_page_markdown(markdown: str, page: Page, config: MkDocsConfig, files: Files) -> str:
    """Fill the page, weight it for search, point its source links at their pages, and document its API names."""
    if page.file.src_uri.startswith("source/"):
        return markdown
    folder = (DOCS / page.file.src_uri).parent
    for prefix, boost in SEARCH_BOOST.items():
        if page.file.src_uri.startswith(prefix):
            page.meta["search"] = {"boost": boost}

    def relink(link: re.Match[str]) -> str:
        return f"]({Path(os.path.relpath(DOCS / _page_of((folder / link[1]).resolve()), folder)).as_posix()})"

    markdown = SOURCE_LINK.sub(relink, filled(markdown))
    if "<!-- generated: api " in markdown:
        directives = [_directive(module, name) for module, name in API_ROW.findall(markdown)]
        markdown = "\n\n".join([API_ROW.sub(r"| [`\1.\2`][\1.\2] |", markdown), *directives])
    return markdown


def _page_of(path: Path) -> str:
    return f"source/{path.relative_to(ROOT).as_posix()}.md"


def _directive(module: str, name: str) -> str:
    """Return the instruction for mkdocstrings to document one name, with only its public members."""
    value, options = getattr(import_module(module), name), {}
    if inspect.isclass(value):
        members = [member for member in public_members(value) if member != "exit_code"]
        options = {
            "filters": [f"^({'|'.join(members)})$"],
            "inherited_members": True,
            "show_attribute_values": False,
            "show_if_no_docstring": False,  # such attributes are described in the docstring of their class
            "merge_init_into_class": has_public_constructor(value),
        }
    return f"::: {module}.{name}\n    options: {json.dumps(options)}"
