"""Tests derived from the specification: state machines follow paths through TLC's state graph."""
