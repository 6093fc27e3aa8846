"""Writers that turn recorded steps into TLA+, one for each Trace module."""
