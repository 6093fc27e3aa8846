"""An author who edits a module gets a verdict on that file, or none."""

import shutil
from pathlib import Path

import pytest

from support.command_line import CommandLine
from vsync.errors import InputError
from vsync.files.locate import module_folders, spec_directory, spec_file
from vsync.modelcheck.apalache.apalache_input import input_for
from vsync.modelcheck.catalog.checked import CheckedModels
from vsync.modelcheck.catalog.models import load_models
from vsync.modelcheck.catalog.running import ModelEvent, ModelProgressed, run_models
from vsync.modelcheck.tla.sources import Sources

MODEL = "MCNodeRemoval"
TABLE = f'[{MODEL}]\nchecks = "NodeRemoval"\nkind = "safety"\ntier = "quick"\nverdict = "holds"\nnote = "small"\n'
ORIGINAL = spec_file("NodeRemoval.tla").read_text()
BROKEN = ORIGINAL.replace("LatestLogStaysInv ==", "LatestLogStaysInv == Len(lists) = 0 /\\")


@pytest.fixture
def copy(tmp_path: Path) -> Path:
    """A copy of the specification's modules with one model, whose invariant is false."""
    top = shutil.copytree(spec_directory(), tmp_path / "copy", ignore=shutil.ignore_patterns("*.toml"))
    (top / "node/NodeRemoval.tla").write_text(BROKEN)
    (top / "node/models/models.toml").write_text(TABLE)
    return top


def own_model(folder: Path) -> Path:
    folder.mkdir(exist_ok=True)
    (folder / "Own.tla").write_text(f"---- MODULE Own ----\nEXTENDS {MODEL}\n====\n")
    return Path(shutil.copy(spec_file(f"{MODEL}.cfg"), folder / "Own.cfg"))


@pytest.mark.java
def test_the_copy_is_checked_and_its_files_are_named(vsync: CommandLine, copy: Path) -> None:
    """The false invariant is found, and no bundled file is read."""
    assert vsync("models", MODEL, "--spec-directory", copy, "--json") == 1
    (model,) = vsync.json["models"]
    assert model["violated"] == "LatestLogStaysInv"
    assert str(copy / "node/NodeRemoval.tla") in model["files"]
    assert all(Path(each).is_relative_to(copy) and Path(each).is_file() for each in model["files"])


@pytest.mark.long
@pytest.mark.java
def test_an_own_model_beside_a_copy_needs_the_option(vsync: CommandLine, copy: Path) -> None:
    """Without `--spec-directory` the edit would be ignored, so nothing is checked."""
    config = own_model(copy.parent)
    assert vsync("models", config) == 2
    assert "--spec-directory" in vsync.err
    assert vsync("models", config, "--spec-directory", copy, "--cores", "1") == 1
    assert "copy/node/NodeRemoval.tla" in vsync.out


@pytest.mark.parametrize("way", ["whole", "part", "file", "own file", "renamed folder", "linked folder", "subfolder"])
def test_each_way_to_name_a_model_finds_the_edit(vsync: CommandLine, copy: Path, tmp_path: Path, way: str) -> None:
    """The export has the modules that TLC would read."""
    words: tuple[str | Path, ...] = ("--spec-directory", copy)
    if way == "part":
        words = ("--spec-directory", copy / "node/models")
    elif way == "file":
        words = (copy / f"node/models/{MODEL}.cfg",)
    elif way == "own file":
        words = (own_model(copy / "my"),)
    elif way == "renamed folder":
        words = ((copy / "node").rename(tmp_path / "mine") / f"models/{MODEL}.cfg",)
    elif way in ("linked folder", "subfolder"):
        mine = (copy / "node/models").rename(tmp_path / "mine")
        (mine / "edited").symlink_to(copy / "node") if way == "linked folder" else (copy / "node").rename(mine / "sub")
        words = ("--spec-directory", mine)
    assert vsync("models", *words, "--export", tmp_path / "out") == 0
    assert (tmp_path / "out/NodeRemoval.tla").read_text() == BROKEN != ORIGINAL


def test_apalache_is_given_the_edit(copy: Path) -> None:
    """Its input has the same search path."""
    given = input_for(copy / f"node/models/{MODEL}.tla", ["LatestLogStaysInv"], {})
    assert "Len(lists) = 0" in given.texts["NodeRemoval"]


@pytest.mark.parametrize("folder", ["node/models", "tools", None])
def test_a_missing_or_ambiguous_module_is_refused(vsync: CommandLine, copy: Path, folder: str | None) -> None:
    """Neither the bundled module nor the first of two is taken, by a run or by `--changed`."""
    (copy / folder / "NodeRemoval.tla").write_text(ORIGINAL) if folder else (copy / "node/NodeRemoval.tla").unlink()
    (copy / "results.toml").touch()
    for options in ((), ("--changed",)):
        assert vsync("models", *options, "--spec-directory", copy) == 2
        assert ("two versions" if folder else "missing from the copy") in " ".join((vsync.out + vsync.err).split())


def test_a_model_that_is_named_by_its_file_may_have_namesakes(vsync: CommandLine, tmp_path: Path) -> None:
    """So may the modules beside it. Two versions of a module that the models share are still refused."""

    def write(path: str, body: str) -> None:
        (tmp_path / path).parent.mkdir(exist_ok=True)
        (tmp_path / path).write_text(f"---- MODULE {Path(path).stem} ----\n{body}\n====\n")

    write("Clock.tla", "VARIABLE hour\nInit == hour = 0\nNext == UNCHANGED hour")
    for size in ("small", "large"):
        write(f"{size}/MC.tla", f"EXTENDS Clock, Bounds\n{size} == 1")
        write(f"{size}/Bounds.tla", f'Size == "{size}"')
        (tmp_path / size / "MC.cfg").write_text("INIT Init NEXT Next")
    words = ("models", tmp_path / "small/MC.cfg", "--spec-directory", tmp_path, "--export")
    assert vsync(*words, tmp_path / ".first") == 0
    assert "small" in (tmp_path / ".first/Bounds.tla").read_text()
    write("small/Clock.tla", "VARIABLE hour\nInit == hour = 1\nNext == UNCHANGED hour")
    assert vsync(*words, tmp_path / ".second") == 2
    assert "two versions of the module Clock" in " ".join(vsync.err.split())


def test_unrelated_folders_may_have_modules_of_one_name(tmp_path: Path) -> None:
    """That is no ambiguity as long as each is checked by the list beside it."""
    for name in "ab":
        (tmp_path / name).mkdir()
        (tmp_path / name / "MC.tla").write_text(f"---- MODULE MC ----\n{name} == 1\n====\n")
    with pytest.raises(InputError, match="two versions"):
        Sources.below(tmp_path).modules(tmp_path / "a/MC.tla")
    (tmp_path / "b/models.toml").write_text('[B]\nmodule = "MC"\n')
    assert Sources.below(tmp_path).modules(tmp_path / "a/MC.tla")["MC"].definitions.keys() == {"a"}


@pytest.mark.parametrize("before", ["", "Unused == 1\n  "])
def test_the_digest_is_that_of_the_copy(copy: Path, before: str) -> None:
    """An edit counts as a change, also in an indented definition."""
    digests = []
    for text in (ORIGINAL, BROKEN):
        (copy / "node/NodeRemoval.tla").write_text(text.replace("\nLatestLogStaysInv", f"\n{before}LatestLogStaysInv"))
        digests.append(CheckedModels(copy, load_models(copy), module_folders()).digests)
    assert digests[0] != digests[1]


@pytest.mark.java
def test_an_edit_during_the_run_leaves_no_verdict(copy: Path) -> None:
    """TLC's "holds" is about a text that no longer exists."""
    module = copy / "node/NodeRemoval.tla"
    module.write_text(ORIGINAL)

    def edit(event: ModelEvent) -> None:
        if isinstance(event, ModelProgressed):
            module.write_text(BROKEN)

    (result,) = run_models(load_models(copy), cores=1, library=module_folders(), on_event=edit)
    assert result.tlc is None
    assert "changed while TLC was running" in result.reasons[0]


def test_a_file_that_would_not_be_read_is_refused(vsync: CommandLine, tmp_path: Path) -> None:
    """`Own.new` does not stand for `Own.cfg`."""
    assert vsync("models", own_model(tmp_path).with_suffix(".new")) == 2
    assert "would not be read" in vsync.err
