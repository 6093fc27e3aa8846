"""What the state machines for SiteViews, StateTransfer and Groups stand on, and the machine for Groups itself.

These protocols go wrong only in rare runs: a wrong vote does harm only if two more sites fail at the right moments. So
their machines check each step at once, and not just the guarantees. They also keep the system busy and running after
each fault, so that a short run has many such steps.

Begin with `stepping`, their base class, which lets Hypothesis draw the order of the steps. For each protocol, a chain
of subclasses adds the sites, then the rules for each step, and last the calls and the faults:

- SiteViews: `decided_views`, which compares each step with `voting_model`; then `vsync_dev.machines.site_views_search`.
- StateTransfer: `shared_states` and `transfer_rules`; then `vsync_dev.machines.state_transfer_search`.
- Groups: `group_multicasts` and `group_rules`, with the models `group_directory` and `group_calls`; then
  `groups_search`.
"""
