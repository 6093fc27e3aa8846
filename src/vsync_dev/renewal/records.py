"""All stored records that a change can outdate, and which are made from which."""

from typing import Final

from vsync_dev.renewal import generated, lessons, model_results, mutants, specification, ties
from vsync_dev.renewal.schedule import Record

PROOFS: Final = Record(name="the proofs' modules", examine=specification.proof_modules)
MODELS: Final = Record(name="TLC's results", examine=model_results.for_the_gate, sources=(PROOFS,))
DEFERRED: Final = Record(name="the deferred models", examine=model_results.for_a_release, sources=(MODELS,))
APALACHE: Final = Record(name="Apalache's verdicts", examine=specification.apalache_verdicts, sources=(PROOFS,))
BY_RULE: Final = Record(name="the mutants made by rule", examine=mutants.results_by_rule, sources=(MODELS, DEFERRED))

FOR_THE_GATE: Final = (
    Record(name="the golden traces", examine=generated.golden_traces),
    Record(name="the public signatures", examine=generated.signatures),
    Record(name="the sample traces", examine=generated.sample_traces),
    Record(name="the manual's figures", examine=generated.manual_figures),
    Record(name="the lessons' runs", examine=lessons.recorded_runs),
    Record(name="the models' ties to their modules", examine=ties.checked_ties),
    PROOFS,
    MODELS,
    Record(name="the list of Apalache's models", examine=specification.apalache_listing, sources=(PROOFS,)),
    Record(name="the models' ranking", examine=mutants.ranked_kills, sources=(BY_RULE,)),
    Record(name="the manual's tables", examine=generated.manual_tables, sources=(MODELS, DEFERRED, APALACHE, BY_RULE)),
)

FOR_A_RELEASE: Final = (DEFERRED, APALACHE, BY_RULE)
"""These can take hours, or need a program that is not installed with vsync."""
