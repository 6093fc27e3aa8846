"""The reference: for each TLA+ module of a protocol, a module or package with a state machine that does no I/O.

A method marked ``@action`` is the TLA+ action of that name, and its steps are validated against the specification.
``heartbeats`` and ``lease`` have no such marks: they cite the formulas that they follow, and record no steps. What
makes the protocols fast is in ``vsync.site``. Only the names in ``vsync.public`` are public.
"""
