"""The modules, pickles and TLA+ operators of all releases still work. Only the changelog can excuse a name."""

import functools
import importlib
import importlib.util
import pickle
import re

import pytest

from support.pages import page
from support.paths import ROOT
from support.releases import operator_names, released_names, released_pickles, value_of
from vsync import __version__, compat

COUNTS = {
    "0.1.0-1": 422,
    "0.1.0-2": 491,
    "0.2.0": 610,
    "0.3.0": 847,
    "0.4.0": 258,
    "0.5.0": 55,
    "0.6.0": 61,
    "0.7.0": 52,
    "0.8.0": 44,
    "0.9.0": 24,
    "0.10.0": 53,
    "0.11.0": 75,
    "0.12.0": 17,
}


@functools.cache
def present_operators():
    return {name for path in (ROOT / "spec" / "service").glob("*.tla") for name in operator_names(path, inherited=True)}


def exists(name):
    if "!" in name:
        return name in present_operators()
    module, _, member = name.partition(":")
    try:
        if member:
            return hasattr(importlib.import_module(module), member)
        return importlib.util.find_spec(module) is not None  # an import would start those that are programs
    except ModuleNotFoundError:
        return False


def announced_as_removed():
    """Return the names in the changelog's table. A row has a package or TLA+ module, its lost names, and the remedy."""
    table = page("changelog.md").text.partition("\n## Removed names\n")[2]
    return {
        f"{home}.{name}" if home.startswith("vsync") else f"{home}!{name}"
        for home, names in re.findall(r"^\| `(\S+)` \| ([^|]+) \| [^|]+ \|$", table, re.MULTILINE)
        for name in re.findall(r"`(\S+)`", names)
    }


@pytest.mark.main
def test_what_is_gone_is_what_the_changelog_names():
    """If you have moved a module or a public class, add its old place to `vsync.compat`."""
    gone = [name for names in released_names().values() for name in names if not exists(name)]
    assert {name.partition("(")[0] for name in gone} == announced_as_removed()


def test_the_list_only_grows():
    """Record each release as `support.releases` says, and add its count here."""
    assert {release: len(names) for release, names in released_names().items()} == COUNTS
    assert __version__ in COUNTS or ".dev" in __version__


def test_no_old_name_hides_a_present_one():
    """A row would win over a new file of that name, and its import would replace a member of the package."""
    for old in compat.MODULES:
        path = ROOT.joinpath("src", *old.split("."))
        assert not path.with_suffix(".py").exists()
        assert not (path / "__init__.py").exists()
        package, _, name = old.rpartition(".")
        assert name not in getattr(importlib.import_module(package), "__all__", ())


PICKLES = {f"{release}/{text.partition('(')[0]}": (text, stored) for release, text, stored in released_pickles()}
NOW_STRUCTS = [f"0.1.0-1/vsync.{name}" for name in ("types.View", "types.SiteView", "monitors.ProcessLeft")]


@pytest.mark.parametrize("name", [name for name in PICKLES if name not in NOW_STRUCTS])
def test_a_pickle_of_a_release_loads_whole(name):
    """If you have added a field to an attrs class, `vsync.compat.pickles` gives it its default."""
    expression, stored = PICKLES[name]
    loaded, expected = pickle.loads(stored), value_of(expression)
    assert type(loaded) is type(expected)
    assert repr(loaded) == repr(expected)
    assert repr(pickle.loads(pickle.dumps(loaded))) == repr(expected)


@pytest.mark.parametrize("name", NOW_STRUCTS)
def test_the_changelog_names_the_pickles_that_cannot_load(name):
    """Such a pickle calls `__new__`, which msgspec does not let a struct have."""
    assert "that were pickled as attrs classes do not load" in page("changelog.md").text
    with pytest.raises(pickle.UnpicklingError):
        pickle.loads(PICKLES[name][1])
