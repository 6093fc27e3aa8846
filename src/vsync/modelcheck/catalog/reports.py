"""Presents the results of models: as a table for the terminal, and as JSON."""

from collections.abc import Sequence
from typing import Any

from rich.markup import escape
from rich.table import Table

from vsync.modelcheck.catalog.running import ModelResult
from vsync.modelcheck.catalog.verdicts import bounds_of, formulas_of, verdict_of
from vsync.modelcheck.tla.library import original_of


def results_table(results: Sequence[ModelResult]) -> Table:
    """Returns the results as a table, with the reasons below each unexpected one."""
    table = Table("", "Model", "Checks", "Kind", "TLC says", "Bounds")
    for heading in ("States", "Depth", "Seconds"):
        table.add_column(heading, justify="right")
    for result in results:
        model, tlc = result.model, result.tlc
        table.add_row(
            "[red]NOT OK[/]" if result.is_wrong else "[green]ok[/]",
            model.name,
            model.checks,
            model.kind,
            _summary(result),
            escape(model.note),
            "" if tlc is None or tlc.distinct is None else f"{tlc.distinct}",
            "" if tlc is None or tlc.depth is None else f"{tlc.depth}",
            "" if tlc is None else f"{tlc.seconds:.1f}",
        )
        for reason in result.reasons if result.is_wrong else ():
            table.add_row("", "", "", "", f"[red]{escape(reason)}[/]")
    return table


def results_json(results: Sequence[ModelResult]) -> list[dict[str, Any]]:
    """Returns the results as JSON objects."""
    return [
        {
            "model": result.model.name,
            "checks": result.model.checks,
            "kind": result.model.kind,
            "tier": result.model.tier,
            "note": result.model.note,
            "expected": result.model.verdict,
            "by": result.model.by,
            "as_expected": result.as_expected,
            "reasons": list(result.reasons),
            "warnings": list(result.warnings),
            "printed": result.printed,
            "pinned": result.pinned,
            "runs": result.model.random.runs if result.model.random else None,
            "verdict": result.tlc.verdict.value if result.tlc else None,
            "violated": result.tlc.violated if result.tlc else None,
            "undecided": list(result.tlc.undecided) if result.tlc else [],
            "states": result.tlc.distinct if result.tlc else None,
            "generated": result.tlc.generated if result.tlc else None,
            "depth": result.tlc.depth if result.tlc else None,
            "counterexample_length": len(result.tlc.counterexample) if result.tlc else None,
            "seconds": round(result.tlc.seconds, 1) if result.tlc else None,
            "workers": result.tlc.workers if result.tlc else None,
            "distributed": result.distributed,
            "resumed": result.resumed,
            "tlc": result.tlc.version if result.tlc else None,
            "tlc_cache": bool(result.tlc and result.tlc.cache),
            "premises": [each.name for each in result.model.claimed if result.witnessed],
            "unreached": result.model.unclaimed | {each.name: each.guarantees for each in result.missed},
            "never_reached": None if result.never_reached is None else list(result.never_reached),
            "formulas": list(formulas_of(result.model)),
            "bounds": list(bounds_of(result.model)),
            "files": [str(original_of(path)) for path in result.files],
        }
        for result in results
    ]


def _summary(result: ModelResult) -> str:
    """Returns TLC's verdict in a few words."""
    is_unpinned = result.as_expected and not result.pinned
    return escape(verdict_of(result)) + (", not pinned" if is_unpinned else "")
