"""Old names of the command line."""

MODULES: dict[str, str] = {
    "cli.bench": "cli.dev.bench",
    "cli.campaign": "cli.dev.campaign",
    "cli.cost": "cli.dev.cost",
    "cli.coverage": "cli.dev.coverage",
    "cli.go_on": "cli.force_quorum",
    "cli.mutants": "cli.dev.mutants",
    "cli.negatives": "cli.dev.negatives",
    "cli.paths": "cli.dev.paths",
    "cli.prove": "cli.dev.prove",
}

NAMES: dict[str, dict[str, object]] = {}
