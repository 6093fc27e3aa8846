"""A model that cannot be checked is refused with the cause and the remedy."""

import pytest

from support.command_line import unwrapped


@pytest.mark.long
@pytest.mark.java
@pytest.mark.parametrize(
    ("size", "message"),
    [
        ("100000", "from 3 to 16. Use a smaller N"),
        ("seven", "N is seven, but a model of any size needs a whole number"),
        ("2", r"`N \in Nat /\ N >= 3`, in line 15 of Draws.tla, is false with N = 2."),
    ],
)
def test_a_model_of_any_size_states_its_sizes(vsync, size, message):
    assert vsync("models", "MCFlushAnySize", "--constant", f"N={size}") == 2
    assert message in unwrapped(vsync.err)


@pytest.mark.java
def test_a_word_in_place_of_a_number_is_named(vsync, spec):
    assert vsync("models", "CounterSmall", "--spec-directory", spec, "--constant", "Limit=seven") == 2
    assert "TLC takes seven for a model value" in unwrapped(vsync.err)


@pytest.mark.long
@pytest.mark.java
def test_a_module_in_the_parent_folder_needs_the_option_that_the_refusal_names(vsync, spec):
    (spec / "small").mkdir()
    (spec / "small/Few.tla").write_text("---- MODULE Few ----\nEXTENDS Counter\n====\n")
    (spec / "CounterSmall.cfg").rename(spec / "small/Few.cfg")
    assert vsync("models", spec / "small/Few.cfg") == 2
    assert "name its directory with --spec-directory" in unwrapped(vsync.err)
    assert vsync("models", spec / "small/Few.cfg", "--spec-directory", spec, "--cores", "1") == 0


@pytest.mark.java
@pytest.mark.parametrize("name", ["CounterSmall", "Counter.tla CounterSmall.cfg"])
def test_an_empty_module_is_refused(vsync, spec, monkeypatch, name):
    monkeypatch.chdir(spec)
    (spec / "Counter.tla").write_text("")
    assert vsync("models", *name.split(), "--spec-directory", ".") == 2
    assert "begin it with the line `---- MODULE Counter ----`" in unwrapped(vsync.out + vsync.err)
