"""What `vsync models` advises if it is given a module of the specification, such as `spec/service/Service.tla`.

TLC cannot check such a module by itself, since it has no bounds. Its models add those.
"""

from pathlib import Path

from vsync.cli.layout import command, counted
from vsync.files.locate import spec_directory
from vsync.modelcheck.catalog.models import Model, load_models
from vsync.modelcheck.catalog.unread import smallest_readers
from vsync.modelcheck.tla.sources import Sources, bundled_modules

NAMES_MAX = 3


def of_module(path: Path) -> str:
    """Return advice on which models check the TLA+ module at `path`, with the commands that run them.

    The result is empty if the module is not in a copy of the specification, or if no model reads it.
    """
    copy = Sources.beside(path).copy if path.suffix == ".tla" and path.is_file() else None
    if copy is None:
        return ""
    where = () if copy == spec_directory() else ("--spec-directory", _short(copy))
    known = load_models(copy)
    # The first is the one to begin with: it is quick, it holds, and it has a .cfg file to copy.
    models = sorted(
        (model for model in known if model.checks == path.stem),
        key=lambda model: (model.tier != "quick", model.verdict != "holds", not _has_file(model)),
    )
    if not models:
        reader = smallest_readers([path], known).get(path)
        run = command("vsync", "models", reader.name, *where) if reader else ""
        return run and f"It is read by models of other modules, for example: {run}"
    first = models[0]
    names = ", ".join(model.name for model in models[:NAMES_MAX])
    run = command("vsync", "models", path.stem, *["--full"] * (first.tier != "quick"), *where)
    lines = [f"It is checked by {counted(len(models), 'model')}{', such as' if models[NAMES_MAX:] else ':'} {names}."]
    lines += [f"For those{' that are quick' * (first.tier == 'quick')}, run: {run}"]
    if example := next(filter(_has_file, models), None):
        own = command("vsync", "models", _short(example.module), "my.cfg")
        lines += [f"For other constants, copy {_short(example.configured_in)} to my.cfg, edit that, and run: {own}"]
    return "\n".join(lines)


def exported_module(config: Path) -> Path | None:
    """Return the module beside a configuration that `--export` has written for a model of the specification."""
    named = [model for model in load_models(spec_directory()) if model.name == config.stem]
    return next((path for model in named if (path := config.with_name(model.module.name)).is_file()), None)


def of_namesake(path: Path) -> str:
    """Return how to check the bundled module that has the name of this file; nothing if there is none."""
    bundled = bundled_modules().get(path.stem)
    advice = of_module(bundled) if bundled else ""
    return advice and f"The bundled specification has a module {path.stem}. {advice}"


def _has_file(model: Model) -> bool:
    """Return whether the model has a `.cfg` file, rather than a configuration generated from `models.toml`."""
    return model.configured_in.suffix == ".cfg"


def _short(path: Path) -> Path:
    return path.relative_to(Path.cwd()) if path.is_relative_to(Path.cwd()) else path
