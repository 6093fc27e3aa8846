"""A repair keeps right models right: the plain and the repaired TLC agree on each model of `ordinary`."""

import contextlib

import pytest

from support.plain_tlc import another_jar
from vsync.errors import EngineError
from vsync.modelcheck.tlc.shared_jvm import SharedJvm
from vsync.modelcheck.tlc.tlc import run_tlc

from .ordinary import ORDINARY

pytestmark = pytest.mark.java


def outcomes(folder):
    """Return the verdict, the counts and the printed values of each model, by name."""
    found = {}
    with contextlib.closing(SharedJvm()) as jvm:
        for name, model in ORDINARY.items():
            shared = jvm if model.can_share_a_jvm else None
            try:
                result = run_tlc(*model.write(folder), brief=True, random=model.random, jvm=shared)
            except EngineError as error:
                found[name] = {"verdict": str(error)}
                continue
            found[name] = {
                "verdict": result.message if result.verdict.is_error else result.verdict,
                "distinct": result.distinct,
                "generated": result.generated,
                "depth": result.depth,
                "counterexample": len(result.counterexample),
                "printed": result.printed,
            }
    return found


@pytest.mark.long
def test_the_repairs_change_no_result_of_an_ordinary_model(tmp_path, monkeypatch):
    """A model that prints when it computes a value also shows that the repairs do not compute it more often."""
    monkeypatch.delenv("VSYNC_TLA2TOOLS", raising=False)
    repaired = outcomes(tmp_path)
    monkeypatch.setenv("VSYNC_TLA2TOOLS", another_jar(tmp_path))
    plain = outcomes(tmp_path)
    assert {name: each["verdict"] for name, each in plain.items()} == {
        name: model.verdict for name, model in ORDINARY.items()
    }
    assert {name: (plain[name], repaired[name]) for name in ORDINARY if repaired[name] != plain[name]} == {}
