"""Mutants: the implementation with one planted bug each, and the checks that kill them."""
