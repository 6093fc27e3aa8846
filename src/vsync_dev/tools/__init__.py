"""Runs the scripts of the campaign on whole nodes for `vsync dev tools`, and measures what the tools' calls cost.

Begin with `campaign`, which names the scripts and runs one. Those on single tools are in
`vsync.testing.campaign.tool_scripts`. Those on the paper's two applications are in `applications`, because
`vsync.testing` must not import the examples. `steps` records the steps of the tools, so that TLC can check them against
the specification; `claim_steps` describes those of semaphores.

`live` runs an application on real processes, and measures rates there. `table1` counts the multicasts of each call, for
the comparison with Table I of the paper.
"""
