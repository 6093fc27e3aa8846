"""Writes models into a folder of their own, so that plain TLC, the TLA+ Toolbox or Apalache can check them.

The folder has every module that the models use, so no library path is needed.
"""

from collections.abc import Sequence
from pathlib import Path

from vsync.modelcheck.catalog.models import Model
from vsync.modelcheck.tla.library import may_be_missing, missing_module
from vsync.modelcheck.tlc.jvm import NO_CACHE
from vsync.modelcheck.tlc.newer_features import for_tlc
from vsync.modelcheck.tlc.repairs.class_path import plain_class_path
from vsync.modelcheck.tlc.tlc import find_jar, find_java, sany


def files_of(model: Model, library: Sequence[Path]) -> dict[str, str]:
    """Returns the texts of the configuration and the modules of a model, by the names of their files."""
    modules = {f"{name}.tla": module.text for name, module in model.sources.modules(model.module, library).items()}
    return {f"{model.name}.cfg": exported_config(model), **modules}


def missing_from(model: Model, library: Sequence[Path]) -> str:
    """Returns a message that names a module that a model's export would lack, and says where to get the module.

    Returns an empty string if no module is missing.
    """
    modules = model.sources.modules(model.module, library)
    if not may_be_missing(modules):
        return ""
    parsed = sany(model.module, library=model.sources.search_path(library))
    return missing_module(parsed.output, model.module.stem, modules.values())


def exported_config(model: Model) -> str:
    """Returns the text of a model's configuration for plain TLC. Raises InputError if TLC cannot check it."""
    return for_tlc(model.config_text)


def tlc_command(model: Model) -> tuple[str, ...]:
    """Returns the command line with which plain TLC checks an exported model, when it is run in the export's folder.

    `vsync.modelcheck.tlc.tlc` explains the options.
    """
    cache = () if model.tlc_cache else (NO_CACHE,)
    java = (str(find_java()), "-Xss8m", *cache, "-cp", plain_class_path(find_jar()))
    options = (*(model.random.options if model.random else ()), *("-deadlock",) * (not model.deadlock))
    return (*java, "tlc2.TLC", *options, "-config", f"{model.name}.cfg", model.module.stem)
