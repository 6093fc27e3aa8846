"""The state machine of SiteViews, with its guarantees and its step rules."""
