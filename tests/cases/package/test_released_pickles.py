"""The pickles that each release has written of its values still load. Users' states in logs and backups have them."""

import pickle

import pytest

from support.releases import released_pickles, value_of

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
def test_a_pickle_of_an_attrs_class_that_has_become_a_struct_is_refused(name):
    """Such a pickle calls `__new__`, which msgspec does not let a struct have."""
    with pytest.raises(pickle.UnpicklingError):
        pickle.loads(PICKLES[name][1])
