"""Reads and writes the text of TLA+ and its tools. Nothing here starts a process.

The model checkers do the real parsing. These modules understand only as much as is needed to prepare a checker's input
and to explain its output.

For the input:

- `tla_source` finds the definitions of a module, and the modules that it uses. Begin here.
- `sources` decides which file of a module is read: the author's, or the bundled one.
- `library` finds the modules of libraries, such as the CommunityModules, and says where a missing one can be had.
- `placeholders` makes an operator of a library fail if it needs Java that TLC lacks.
- `older_copies` tells an author's edits from what vsync has changed since the copy was made.
- `configurations` reads and writes `.cfg` files: constants, replaced definitions, and the formulas to check.
- `settable` finds the names that such a file can set, since TLC ignores the others.
- `pruned` removes the definitions that a model does not use, which Apalache would reject.

For the output:

- `values` turns the values that TLC prints into Python values, and builds values to compare them with.
- `actions` decides which definition gives a step its name: `Propose`, and not the `Next` that offers it.
- `comments` reads the comments on actions, formulas and variables, from which a counterexample takes its words.
- `changes` describes in words what a step has changed.
- `behaviours` converts a counterexample into a trace, which `vsync show` can draw.

Columns matter in TLA+: they determine which conjuncts belong to a list. So `tla_source.without_comments` replaces a
comment by spaces. If it deleted one that precedes a bullet on its line, the bullet would move, and the formula could
mean something else.
"""
