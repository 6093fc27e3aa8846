"""Runs TLC and Apalache on the models of the specification, and TLC on recorded traces. This package is internal."""
