"""The campaign on whole nodes: real nodes, daemons and tools in virtual time, checked as applications see them."""
