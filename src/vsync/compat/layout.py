"""Old names of members that moved when the flat packages were divided into subpackages."""

from typing import Any


def _with_twins(models: Any) -> Any:
    from contextlib import nullcontext

    from vsync.modelcheck.catalog.twins import including_twins

    return nullcontext(including_twins(models))


def _settings_of(config: Any) -> dict[str, str]:
    from vsync.modelcheck.tla.configurations import Configuration

    return Configuration.read(config).settings


def _replacements_in(config: Any) -> dict[str, str]:
    from vsync.modelcheck.tla.configurations import Configuration

    return Configuration.read(config).replacements


NAMES: dict[str, dict[str, object]] = {
    "modelcheck.tla.values": {"parse": "read_value", "Function.as_dict": dict.copy},
    "modelcheck.catalog.twins": {"with_twins": _with_twins},
    "modelcheck.tla.configurations": {"settings_of": _settings_of, "replacements_in": _replacements_in},
    "modelcheck.catalog.models": {
        name: f"modelcheck.catalog.{module}:{name}"
        for module, names in {
            "running": "ModelEvent ModelFinished ModelProgressed ModelResult ModelStarted differences_from run_models",
            "reports": "results_json results_table",
        }.items()
        for name in names.split()
    },
    "tools.rpc.batches": {
        name: f"tools.members.reply_batch:{name}" for name in ("ANSWERS_BYTES_MAX", "Held", "ReplyBatch")
    },
}
