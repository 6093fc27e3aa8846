"""Tests the conformance harness itself, for `vsync dev conformance`.

`vsync conform` checks other people's programs, so it must neither report a correct program nor pass a broken one. Begin
with `survey`, which runs it with its default settings on the reference, which must pass, and on the mutants that
violate a guarantee according to the kill matrix (`vsync_dev.mutants.matrix`).

The harness only talks to programs, so `mutant` is a program that plants one mutant and then acts as a node. Sites do
not run the textbook `CbcastMachine`, so a mutant of it would go unnoticed there; `textbook` is a node that runs it.
"""
