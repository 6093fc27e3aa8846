"""Planted bugs of the protocols, one module for each.

Lessons run them by name, `vsync explain --examples` explains their runs, and `vsync dev mutants` checks that the tests
catch each of them.
"""
