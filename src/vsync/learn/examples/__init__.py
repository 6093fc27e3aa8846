"""Sample applications, which `vsync examples DIR` copies for the user and `vsync demo` runs.

Each of the small ones is a single file with an `async def main(node)`. Begin with `cars`, the shortest.

- `cars`: a replicated list of sold cars.
- `seats`: theatre bookings that need total order. `test_seats` tests it under faults.
- `chat`, `locks` and `bank`: a chat log, a lock table and a bank. Each has a correct version and one with a mistake,
  which `test_worked` finds.

The two applications of Birman and Joseph 1987 are built from `vsync.tools`: `twenty/` is the game of twenty questions,
and `fab/` a chip factory. `nodes` is the program that a real node runs for either, and `demo_cluster` starts the
simulated or real clusters of the demos. `clients/` has programs in C and Java that record logs of Corosync and JGroups
for `vsync import`.

`token_abcast/` is a protocol on the flush, with its TLA+ module, its models, its program for `vsync conform` and its
trace module. `two_phase/` is a specification, its code, and a test with `vsync.tla` that compares them.

The folder is copied with its `README.md`, but without the `__init__.py` files. So what a user needs to know belongs in
that page or in the modules. It is also why the tests import `seats` and the others as top-level modules: they are meant
to run in the copy.

The violating traces that `vsync explain` uses as examples are in `vsync.sim.mutants.examples`.
"""
