"""Reads and writes the text of TLA+ and its tools. Nothing here starts a process.

The model checkers do the real parsing. These modules understand only as much as is needed to prepare a checker's input
and to explain its output.

For the input:

- `tla_source` finds the definitions of a module, and the modules that it uses. Begin here.
- `sources` decides which file of a module is read: the author's, or the bundled one.
- `library` finds the modules of libraries, such as the CommunityModules, and says where to get a missing one.
- `placeholders` makes an operator of a library fail if it needs a Java implementation that TLC lacks.
- `older_copies` distinguishes an author's edits from what vsync has changed since the copy was made.
- `configurations` reads and writes `.cfg` files: constants, replaced definitions, and the formulas to check.
- `settable` finds the names that such a file can set, since TLC ignores the others.
- `pruned` removes the definitions that a model does not use, which Apalache would reject.

For the output:

- `values` turns the values that TLC prints into Python values, and builds values to compare them with.
- `actions` decides which definition gives a step its name: `Propose`, and not the `Next` that calls it.
- `comments` reads the comments on actions, formulas and variables, which supply the wording for counterexamples.
- `changes` describes in words what a step has changed.
- `behaviours` converts a counterexample into a trace, which `vsync show` can draw.

Columns matter in TLA+: they determine which conjuncts belong to a list. So `tla_source.without_comments` replaces a
comment by spaces. If it deleted one that precedes a bullet on its line, the bullet would move, and the formula could
mean something else.

Terms:

- The *bundled* specification is the one that comes with vsync. A *copy* is an author's directory with a copy of it.
- The *root* module is the module that the model checker runs.
- A parameter `library` is a sequence of folders in which to look for modules. The module `library` is instead about
  third-party collections of modules.
- A module's *outline* is a `Module` object. Its *plain* text has spaces in place of comments.
- A *unit* is a top-level item of a module, such as a definition, a declaration or a theorem.
- A *story* is a counterexample that is described in English sentences.
"""
