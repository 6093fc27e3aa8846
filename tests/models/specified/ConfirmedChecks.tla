--------------------------- MODULE ConfirmedChecks ---------------------------
(* ViewChecks, with what test_view_checks.py can see of its variables.      *)
EXTENDS ViewChecks

Confirmed == {m \in Site : IsConfirmed(m)}
=============================================================================
