"""`vsync models` and `vsync verify` do not exit with 0 if a part of their input was not used."""

import shutil
from pathlib import Path

import pytest

from support.command_line import CommandLine
from vsync.cli.modelcheck import verify
from vsync.locate import spec_file
from vsync.modelcheck.tla.configurations import refuse_ignored

GOOD = "CONSTANT Limit = 2\nSPECIFICATION Spec\nINVARIANT Small\n"


@pytest.mark.parametrize(
    ("more", "words"),
    [
        ("(* later\nINVARIANT Other", "a comment that never ends"),
        ("; Other", "line 4: TLC would skip all that follows ';'"),
        ("\N{NO-BREAK SPACE}Other", "TLC would skip all that follows '\\xa0'"),
        ('CONSTANT Name = "open\nINVARIANT Other', "TLC would skip all that follows '\"'"),
        ("CONSTANT Limit = 5", "both Limit = 2 and Limit = 5"),
        ("TYPE Small", "a section TYPE, which TLC ignores"),
    ],
)
def test_a_configuration_that_tlc_reads_in_part_is_refused(
    vsync: CommandLine, spec: Path, more: str, words: str
) -> None:
    """Whether it is named as a file or has a table."""
    for name in ("Counter", "CounterSmall"):
        (spec / f"{name}.cfg").write_text(GOOD + more, encoding="utf-8")
    for how in ([spec / "Counter.cfg"], ["CounterSmall", "--spec-directory", spec]):
        assert vsync("models", *how) == 2
        assert words in " ".join(vsync.err.split())


def test_comments_and_strings_may_have_any_character(tmp_path: Path) -> None:
    config = tmp_path / "A.cfg"
    config.write_text(f'(* é; (* " *) *)\n{GOOD}CONSTANTS Limit = 2 Name = "é; \\" (*" \\* why?', encoding="utf-8")
    refuse_ignored(config)


@pytest.mark.java
@pytest.mark.parametrize(
    ("file", "old", "new", "words"),
    [
        ("CounterSmall.cfg", "Limit = 2", "Limit = 2 Limits = 9", "no such constant: did you mean Limit?"),
        ("Counter.tla", "x = 0", "x \\in {}", "has no initial state"),
    ],
)
def test_a_model_that_would_hold_by_mistake_is_refused(
    vsync: CommandLine, spec: Path, file: str, old: str, new: str, words: str
) -> None:
    (spec / file).write_text((spec / file).read_text().replace(old, new))
    shutil.copy(spec / "CounterSmall.cfg", spec / "Counter.cfg")
    for how in ([spec / "Counter.cfg", "--cores", "1"], ["CounterSmall", "--spec-directory", spec]):
        assert vsync("models", *how) == 2
        assert words in " ".join(vsync.err.split())


@pytest.mark.java
def test_a_directory_without_a_selected_model_does_not_hold(vsync: CommandLine, spec: Path) -> None:
    listed = spec / "models.toml"
    listed.write_text(listed.read_text().replace('"quick"', '"full"'))
    for command in ("models", "verify"):
        assert vsync(command, "--spec-directory", spec) == 2
        assert "has no quick model" in " ".join(vsync.err.split())


@pytest.mark.parametrize("entry", ["[Counter]\nguarantees.Smal", "[Countr]\nguarantees.Small"])
def test_premises_that_apply_to_no_model_are_refused(vsync: CommandLine, spec: Path, entry: str) -> None:
    (spec / "premises.toml").write_text(f'{entry} = ["Far"]\npremises.Far = "x = 7"\n')
    assert vsync("models", "--spec-directory", spec) == 2
    assert "which none of its models lists" in " ".join(vsync.err.split())


def test_a_list_pins_nothing(vsync: CommandLine, spec: Path) -> None:
    assert vsync("models", "--list", "--pin", "--spec-directory", spec) == 2
    assert "--list cannot be combined with --pin" in vsync.err


@pytest.mark.java
def test_files_that_were_not_read_are_named(vsync: CommandLine, spec: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    """An edited module that only a slow model uses, and a configuration without a table."""
    monkeypatch.setattr(verify, "_run_scenarios", lambda _: [])
    shutil.copy(spec_file("Network.tla"), spec)
    (spec / "VSTypes.tla").write_text(spec_file("VSTypes.tla").read_text() + "edited")
    (spec / "Typed.tla").write_text("---- MODULE Typed ----\nEXTENDS Counter, VSTypes\n====\n")
    listed = spec / "models.toml"
    listed.write_text(listed.read_text().replace('Endless]\nmodule = "Counter"', 'Endless]\nmodule = "Typed"'))
    (spec / "Forgotten.cfg").write_text(GOOD)
    for words, key in (
        (["models"], "unread"),
        (["verify", "--runs", "1", "--sample", "0", "--cores", "1"], "problems"),
    ):
        assert vsync(*words, "--spec-directory", spec, "--json") == 2
        config, module = vsync.json[key]
        assert "Forgotten.cfg was not checked" in config
        assert "VSTypes.tla is edited" in module
        assert "vsync models CounterEndless --spec-directory" in module
    assert vsync("models", "CounterSmall", "--spec-directory", spec) == 0
    assert "VSTypes.tla is edited" in vsync.out


@pytest.mark.java
def test_the_distributed_mode_does_not_skip_the_cases_to_reach(vsync: CommandLine, spec: Path) -> None:
    """It cannot watch for them, so it is used only if the record shows that they are reached."""
    module, listed = spec / "Counter.tla", spec / "models.toml"
    module.write_text(module.read_text().replace("Small ==", "FarInv == x < 9\nSmall =="))
    listed.write_text(listed.read_text().replace('note = "up to 2"', 'note = "up to 2"\nreaches = ["FarInv"]'))
    assert vsync("models", "--distributed", "--spec-directory", spec) == 1
    assert "FarInv is never false" in vsync.out
