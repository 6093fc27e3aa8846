"""Breaks each guard and update of the specification and of the protocols' code in turn: `vsync dev mutants --by-rule`.

The handwritten mutants cover the mistakes that are known. These cover the rest of the text: each must be killed
by a model or a test, or have a sentence that explains why none can. The two sides are called `spec` and `code`.

                  specification            code
    make them     spec_rules               code_rules
    search        spec_search              code_search
    check with    in_process, liveness     code_checks

`code_targets` lists the code outside `vsync.protocols` that is mutated too, with its tests.

Begin with `mutant`, which defines a mutant as an edit of the source text. `results` stores what became of each in
`tests/mutants`, `survey` compares the present mutants with these records to find those that are due, and `run` searches
for them and stores each result as it comes. `measuring` tries the killed ones with a few tests alone.

`properties` says whether a property is a guarantee, a statement of progress, or a rule that restates the protocol. For
a mutant that weakens a guard, the search continues until a guarantee is violated.

Only a violated property or a failed assertion about behaviour is a kill. Many mutants change a state count or a golden
trace, but so does a correct change; if that counted, a guard that no property depends on would seem to be checked.

A full search takes hours, so a result must stay valid across unrelated edits. A mutant is therefore named by its
definition, rule and text, never by a line, and its result carries a digest of that definition alone. The price is that
a kill can be lost by a change elsewhere without becoming stale; `--sample` repeats some kills to notice that.
"""
