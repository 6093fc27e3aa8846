"""The state machine of Groups: `vsync.protocols.groups` at each site, on top of ideal multicasts.

- ``machine``: the Hypothesis rules, which are the calls of processes and the faults. Begin here.
- ``epochs``: the steps between the rules, in which sites begin and deliver multicasts, and end epochs.
- ``world``: the sites and the processes, with what each has asked for and has been told.
- ``guarantees``: what processes may rely on.
- ``step_rules``: what the specification allows a site to do.
- ``directory``: the next directory, as the specification defines it, for the step rules.
"""
