"""Tests of the conformance harness itself: it must pass the reference, and find its mutants."""
