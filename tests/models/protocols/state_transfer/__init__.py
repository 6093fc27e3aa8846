"""The state machine of state transfer.

``machine`` has the faults and the calls, and ``cluster`` the sites on which they act. ``service`` stands in for the
protocols below. ``guarantees`` checks what the processes see, and ``step_rules`` the packets.

Spec: StateTransfer.
"""
