"""A seed gives the same runs only as long as Hypothesis has the two private names that `isolation` replaces."""

import warnings

import pytest
from hypothesis.internal.conjecture import providers

from vsync.conform.isolation import without_local_constants

NAMES = ("_get_local_constants", "CONSTANTS_CACHE")


def test_the_installed_hypothesis_has_both_names():
    with warnings.catch_warnings(action="error"), without_local_constants():
        assert len(providers._get_local_constants()) == 0


@pytest.mark.parametrize("name", NAMES)
def test_the_user_is_told_if_a_name_is_gone(name, monkeypatch):
    monkeypatch.delattr(providers, name)
    with pytest.warns(RuntimeWarning, match=f"a seed may give other runs.*{name}"), without_local_constants():
        pass
