"""The short runs whose steps `vsync verify` has TLC compare with the specification.

A wrong step shows at once in such a comparison, long before it does harm, but only if a run takes that step. Random
runs miss the rare actions. These runs are the same each time, and together they take each action of `vsync.protocols`,
except for those that `spec/checks/traces/coverage.toml` excuses. So a new action needs a run here.

Begin with `catalogue`, which names the runs. Most are scenarios, or recipes of `models.runs.recorded`. `scripted` has
the few that those lack, and `on_nodes` the runs of whole simulated nodes.
"""
