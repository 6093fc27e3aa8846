"""Proofs with inductive invariants and z3, which hold for any number of processes, messages and views.

Spec: `spec/checks/proofs/PR*.tla`, which are generated from these modules.
"""
