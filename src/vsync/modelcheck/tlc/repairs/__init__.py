"""Repairs the bundled TLC as it starts, so that it gives the right verdict and opens no port.

The only TLC that pip can install is version 2.15, of January 2020. It has faults that make it call a violated model
correct, and a correct one violated. So vsync edits some classes of the installed jar in memory, writes them into the
scratch directory of the run, and puts them first on the class path. The jar itself does not change, and any other jar
runs as it is. Begin with `class_path`, which does this.

The repaired TLC refuses what it would otherwise get wrong:

- A specification with a further temporal conjunct that a finite run can violate, such as `[]P`, `~<>P` or a second
  `[][A]_v`. TLC's search ignores it. `C => []P` counts too, unless `C` is the name of a false constant. For `[]P`, add
  `P` to the initial predicate, and `P'` to the next-state relation.
- A specification whose `[][Next]_v` stands in an operator with arguments, as in `Spec == UpTo(3)`. Turn the parameters
  into constants.
- Temporal formulas with more than 2^24 cases. Each strong fairness doubles them.
- A configuration with `Limit = 5` or `Limit <- Other`, where `Limit` comes from `INSTANCE Inner` and `Inner` uses it
  too. TLC would replace it only outside `Inner`. Write `Limit = [Inner] 5` or `Limit <- [Inner] Other`.
- An `ENABLED` in an instance that primes both a variable of its own and one of yours with the same name, through an
  action that you pass to it. Rename one of them.
- More than 32,768 model values.

A formula whose value TLC cannot know is an error: a division by a negative number, a bag with more than 2147483647
copies, a function `[<<a, b>> \\in S |-> e]` whose `S` has a triple, and `ToString` of an infinite value other than
`Nat`, `Int` and `STRING`. Equal values have the same text, so `ToString(1..3)` is `"{1, 2, 3}"`.

`TLCGet("level")` is 0 in the initial predicate. In an invariant or a constraint, it is the level of the state that is
checked, which is 1 for an initial state. In an action, it is that of the state before the step.

An argument or a `LET` is computed once, so recursive operators are as fast as in plain TLC. A random value is thus
drawn once for a `LET` or an argument, and also for a constant definition. A definition with parameters or variables,
or one in an instantiated module that has constants or variables, draws at each use. Two forms are surprising:

- If an action begins with `\\E r \\in {RandomElement(S)}`, and `S` has no variable, TLC draws a single `r` for its
  whole search. Put a condition of the action before that `\\E`.
- A function over a product, such as `[p \\in S \\X S |-> RandomElement(1..9)]`, draws whenever it is applied, until a
  state has it. Put it into `TLCEval` to draw its values once.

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
- `monitoring` keeps TLC from starting Java's flight recorder and JMX, which only cost time.

Each method of TLC is overridden in one place. `combined` has those on which several repairs act.

The Java that vsync installs has no compiler. So a repair is written in a small part of Python's syntax, about TLC's
own classes. `compiler` describes that language and applies it. It finds names through `classes`, has `bytecode`
translate the body of each method, and edits a `class_file`. To read a repair beside the code that it changes, see the
commit d5b5a7f of tlaplus/tlaplus.

A repair corrects a result, refuses a model, or turns off what vsync does not use. None adds a feature to TLC.
"""
