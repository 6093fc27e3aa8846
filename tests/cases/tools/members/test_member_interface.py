"""The real member and the tests' double have the same interface."""

import inspect
from types import SimpleNamespace

import pytest

from support.scripted_member import scripted
from vsync import tools
from vsync.testing import simulate
from vsync.tools.members.interface import MemberInterface
from vsync.tools.members.member import Member


@pytest.fixture
def real() -> Member:
    async def main(node) -> Member:
        async with tools.Service(node, "s") as service:
            return service._member

    return simulate(main, nodes=1).results[1]


def invented_by(double, real) -> list[str]:
    """The attributes of a double, and of its parts, that the real thing lacks."""
    invented = []
    for name, part in vars(double).items():
        if not hasattr(real, name):
            invented.append(name)
        elif isinstance(part, SimpleNamespace) and getattr(real, name) is not None:  # None: that part is switched off
            invented += [f"{name}.{each}" for each in invented_by(part, getattr(real, name))]
    return invented


@scripted
async def test_the_double_invents_nothing(world, real):
    """After a rename, this says which line of the double has to follow."""
    assert invented_by(world.member, real) == ["_world"]
    for name in MemberInterface.__abstractmethods__ - {"is_logged"}:
        of_double, of_real = (inspect.signature(getattr(each, name)).parameters for each in (world.member, real))
        assert list(of_double) == list(of_real)


def test_the_real_member_has_all_that_the_interface_declares(real):
    """mypy believes a declaration, even if nothing assigns the attribute."""
    assert [name for name in MemberInterface.__annotations__ if not hasattr(real, name)] == []
