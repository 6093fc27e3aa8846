"""The list of all TLC models."""

from __future__ import annotations

from itertools import groupby

from vsync.locate import spec_directory
from vsync.modelcheck.catalog.models import load_models
from vsync_dev.manual.markdown import sentence, table


def models() -> str:
    """The TLC models, by the module that they check."""
    sections = []
    everything = sorted(load_models(spec_directory()), key=lambda model: (model.checks, model.tier != "quick"))
    for module, group in groupby(everything, key=lambda model: model.checks):
        rows = (
            (
                f"`{model.name}`",
                model.kind,
                "verify" if model.verify else "CI" if model.ci else model.tier,
                "holds" if model.verdict == "holds" else f"violates `{model.by}`",
                f"{model.states:,}" if model.states else f"{model.random.runs} random runs" if model.random else "",
                sentence(model.note),
                ", ".join(model.unclaimed),
            )
            for model in group
        )
        headings = ["Model", "Kind", "Tier", "Expected", "States", "Bounds", "Premises not reached"]
        sections.append(f"## {module}\n\n" + table(headings, rows))
    total = (
        f"There are {len(everything)} models. `vsync verify` checks the {sum(model.verify for model in everything)} of "
        f"the tier *verify*. CI checks those, and the {sum(model.ci and not model.verify for model in everything)} of "
        "the tier *CI*."
    )
    return "\n\n".join([total, *sections])
