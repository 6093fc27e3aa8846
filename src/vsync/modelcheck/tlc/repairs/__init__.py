"""Repairs the bundled TLC as it starts, so that it gives the right verdict and opens no port.

The only TLC that pip can install is version 2.15, of January 2020. It has faults that make it call a violated model
correct, and a correct one violated. So vsync edits some classes of the installed jar in memory, writes them into the
scratch directory of the run, and puts them first on the class path. The jar itself does not change, and any other jar
runs as it is. Begin with `class_path`, which does this.

The repairs are in these modules. Each says what went wrong, and with which formula. The whole models are in
`tests/cases/modelcheck/tlc/repairs`, where TLC must get each one wrong without the repairs, and right with them.
The ordinary models beside them must get the same verdict and states from both.

- `values` repairs functions and sets.
- `strings` repairs the characters beyond ASCII, and the backslashes in a configuration.
- `operators` repairs those of the standard modules, such as the division, `ToString` and `TLCGet("level")`.
- `evaluation` repairs how names, arguments and operators are evaluated. It has the cache.
- `enabled` repairs ENABLED within an instance.
- `workers` repairs the races between workers.
- `constants` repairs the definitions that TLC evaluates before its search.
- `randomness` repairs the random values within a step, and the formulas and errors of random runs.
- `overrides` repairs how a configuration replaces a definition, and refuses a replacement that would go wrong.
- `temporal` repairs the check of temporal formulas, and refuses two kinds that TLC cannot check.
- `network` closes TLC's port, or binds it to loopback in the distributed mode.

Each method of TLC is overridden in one place. `combined` has those on which several repairs act.

The Java that vsync installs has no compiler. So a repair is written in a small part of Python's syntax, about TLC's
own classes. `compiler` describes that language and applies it. It finds names through `classes`, has `bytecode`
translate the body of each method, and edits a `class_file`. To read a repair beside the code that it changes, see the
commit d5b5a7f of tlaplus/tlaplus.

A repair corrects a result, or refuses a model. None adds a feature to TLC.
"""
