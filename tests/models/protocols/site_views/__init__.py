"""The state machine of the agreement on site views, with witnesses and evictions.

``machine`` has the faults and the calls, and ``cluster`` the sites on which they act, with their network and drivers.
``guarantees`` and ``step_rules`` check a run, the latter with the ``guards`` of a coordinator. ``definitions`` has what
all share.

Spec: SiteViews, SiteViewsNodes.
"""
