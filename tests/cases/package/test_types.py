"""mypy and pyright accept the manual's first application, infer the types of bodies, and reject typical mistakes."""

import re
import subprocess
import sys
from pathlib import Path

import pytest

import vsync
from support.effort import one_in
from support.type_checkers import mypy_errors, pyright_errors, surprises

GUIDE = Path(__file__).parents[3] / "docs" / "guides" / "groups.md"

PROGRAM = """\
from pathlib import Path
from typing import Any, assert_type

import vsync


async def mistakes(node: vsync.Node) -> None:
    async with node.join("cars", messages=int) as group:
        await group.abcast("not an int")  # error
        await group.cbcast(1)
        async for event in group:
            if isinstance(event, vsync.Message):
                event.body.upper()  # error


async def inferred(node: vsync.Node, bare: vsync.Group, message: vsync.Message) -> None:
    assert_type(bare, vsync.Group[Any])
    assert_type(message.body, Any)
    async with node.join("any") as untyped, node.added(list[str]) as lists:
        assert_type(untyped, vsync.Group[Any])
        assert_type(lists, vsync.Group[list[str]])
    async with node.join("union", messages=int | str) as union:
        await union.abcast(1)
        await union.abcast("one")
        await union.abcast(b"one")  # error
    assert_type(await node.receive(bytes), vsync.Message[bytes] | vsync.Unreadable)
    async with node.monitor("cars") as members, node.monitor() as sites:
        assert_type((await anext(members)).process, vsync.Address)
        assert_type((await anext(sites)).site, vsync.Address)


async def answer(node: vsync.Node) -> int:
    return 42


assert_type(vsync.run(answer, address="a:1", cluster=["a:1"], keys=[Path("key")]), int | None)
vsync.run(mistakes, adress="x")  # error
vsync.Node(lease_seconds="long")  # error
print(vsync.Nod)  # error
"""


@pytest.mark.parametrize("errors", one_in(2, [mypy_errors, pyright_errors]))
def test_a_type_checker_reports_exactly_the_mistakes(errors, tmp_path: Path) -> None:
    """Each line marked as an error is reported. No other line is, and none of the manual's application."""
    blocks = re.findall(r"(?s)```python\n(.*?)```", GUIDE.read_text(encoding="utf-8"))
    (tmp_path / "cars.py").write_text(next(block for block in blocks if "async def main" in block), encoding="utf-8")
    (tmp_path / "program.py").write_text(PROGRAM, encoding="utf-8")
    assert surprises(tmp_path, errors(tmp_path)) == {}


def test_generic_classes_work_at_run_time() -> None:
    """They can be subscripted in annotations that are evaluated, and matched without a subscript."""
    assert vsync.Group[int].__origin__ is vsync.Group
    assert vsync.Message[int] in vsync.Event[int].__args__
    match vsync.Message(1, vsync.Address.parse("1.1.1")):
        case vsync.Message(body, sender):
            assert (body, sender.site) == (1, 1)


def test_keyword_settings_are_the_fields_of_settings() -> None:
    """A setting that is added to one class is added to the other."""
    assert vsync.SettingsArguments.__optional_keys__ == {*vsync.Settings.__struct_fields__, "config"}


def test_dir_lists_the_names_that_are_imported_lazily() -> None:
    """Completion in a shell finds them before their first use."""
    program = "import vsync; assert {*vsync.__all__, '__version__'} <= set(dir(vsync))"
    subprocess.run([sys.executable, "-c", program], check=True)
    assert set(vsync.node.__all__) | {"Recorder", "Trace"} == set(vsync.__all__)
