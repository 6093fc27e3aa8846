"""The API reference has the members that a reader looks up."""

from __future__ import annotations

import inspect
import re

from support.pages import page
from vsync import blocking
from vsync_dev.manual.public import public_members


def methods_in(section: str) -> dict[str, str]:
    """Return the list that follows the name of each class in a generated part of the page."""
    text = page("reference/api.md").text.partition(f"<!-- generated: api {section} -->")[2].partition("<!-- end")[0]
    return dict(re.findall(r"^\*\*(\w+)\*\*\n\n((?:- .*\n)+)", text, re.MULTILINE))


def test_each_blocking_method_is_named_and_those_that_differ_have_signatures() -> None:
    """A reader cannot derive them from the asyncio classes, which have other methods and parameters."""
    listed = methods_in("blocking")
    for name in blocking.__all__:
        named = re.findall(r"`(?:with )?(\w+)", listed.get(name, ""))
        cls = getattr(blocking, name)
        assert {each for each in public_members(cls) if inspect.isfunction(getattr(cls, each, None))} <= set(named), (
            name
        )
    assert re.search(r"`with hold\(.*timeout=.* as tuple\[", listed["Semaphores"])
    assert "acquire" not in listed["Semaphores"]
    assert "`put`" in listed["Map"]


def test_attributes_are_listed() -> None:
    """That goes for properties, for fields, and for what only a docstring declares."""
    listed = dict(re.findall(r"^\| `vsync\.(?:tools\.)?([A-Z]\w*)(.*)", page("reference/api.md").text, re.MULTILINE))
    for each in ("Node.number", "Group.view", "Service.rank", "Service.states", "Job.token", "Record.revision"):
        name, attribute = each.split(".")
        assert re.search(rf"Attributes: .*`{attribute}`", listed.get(name, "")), each
