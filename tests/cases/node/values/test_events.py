"""The errors of calls, as base classes of an application's own."""

import pickle

import pytest

from vsync import Excluded, Refused


@pytest.mark.parametrize("base", [Refused, Excluded])
def test_an_error_passes_keywords_on_to_another_base_class(base) -> None:
    class Missing(base, ImportError):
        pass

    assert Missing("no plugin", name="tax").name == "tax"
    assert pickle.loads(pickle.dumps(base("why", 1))).args == ("why", 1)
