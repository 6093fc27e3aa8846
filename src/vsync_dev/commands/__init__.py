"""The commands of `vsync dev`, each in the module of its name.

They follow the conventions of `vsync.cli`: `vsync.cli.commands` lists them in `DEV`, says what such a module defines,
and gives the name under which it is imported when the command runs. A module here declares the arguments and prints the
result, and its docstring describes the JSON output.

The work of `bench`, `cost`, `coverage`, `fuzz`, `memory`, `mutants`, `paths`, `recorded` and `tools` is done by the
module or package of the same name in `vsync_dev`. That of `faults` and `links` is in `vsync_dev.live`, that of
`campaign` in `vsync.sim.campaign` and `vsync.testing.campaign`, and that of `prove` in `vsync.modelcheck.proofs`.
`premises` uses `vsync_dev.witnesses`.

Two modules are parts of a command: `proof_descriptions` is `prove --list`, and `proof_reports` is the part of `prove`
that needs z3. `memory` is a short command to read first.
"""
