"""Counts which model has killed the mutants of each definition, for the ranking of the models.

`python -m vsync_dev.mutants.kills` writes the counts into `spec/ranking.toml`.
"""

from collections import Counter, defaultdict

from vsync.files.locate import spec_directory
from vsync.modelcheck.catalog import ranking
from vsync_dev.mutants.by_rule.results import Outcome, Store


def recorded_kills() -> dict[str, dict[str, int]]:
    """For each model, how many mutants of each definition it has killed."""
    store = Store()
    kills: dict[str, Counter[str]] = defaultdict(Counter)
    for path in (store.directory / "results").glob("*.json"):
        for key, result in store.results("spec", path.stem).items():
            if result.finding.outcome is Outcome.KILLED:
                kills[result.finding.check][f"{path.stem}!{key.partition(':')[0]}"] += 1
    return {model: dict(counts) for model, counts in kills.items()}


def main() -> None:
    """Renew the kills, and keep the seconds."""
    path = spec_directory() / ranking.FILE
    ranking.write_record(path, ranking.Record(seconds=ranking.read_record(path).seconds, kills=recorded_kills()))


if __name__ == "__main__":
    main()
