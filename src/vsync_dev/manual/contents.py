"""The table of contents on the first page."""

from __future__ import annotations

import re

from vsync.files.locate import docs_directory
from vsync_dev.manual.markdown import table


def contents() -> str:
    """The pages, by the sections of the site's navigation. The first page has a table of its own for `Start`."""
    sections: dict[str, list[str]] = {}
    navigation = (docs_directory() / "tooling" / "site.yml").read_text(encoding="utf-8").partition("\nnav:\n")[2]
    for section, page in re.findall(r"^ +- (?:(\w+): ?)?(\S+\.md)?$", navigation, re.MULTILINE):
        if section:
            links = sections[section] = []
        if page:
            title = (docs_directory() / page).read_text(encoding="utf-8").partition("\n")[0].removeprefix("# ")
            links.append(f"[{title}]({page})")
    del sections["Start"]
    return table(["Section", "Pages"], ((name, " · ".join(links)) for name, links in sections.items()))
