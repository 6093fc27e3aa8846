------------------------- MODULE MCLifecycleDirected -------------------------
(****************************************************************************)
(* Plans that steer Lifecycle into rare cases.                              *)
(****************************************************************************)
EXTENDS MCLifecycleRandom

Revived   == <<Grants(n1, n2), Invites(n2, {n2, n3}), Stops(n2), Grants(n3, n2), Stops(n2), Stops(n1)>>
TwoLists  == <<Invites(n2, {n2, n3}), Relists(n2, Node), Stops(n3), Does(n1, "forces")>>
Forked    == <<Relists(n2, Node), Relists(n2, Node), Does(n1, "forces")>>
AllLost   == <<Loses(n1), Loses(n2), Loses(n3), Invites(n1, Node)>>
Excluded  == <<Proposes(n1, {n1, n2}), Stops(n2), Invites(n3, {n2, n3}), Stops(n3), Stops(n2), Grants(n1, n3)>>
Unfounded == <<Proposes(n1, {n1, n2}), Stops(n2), Invites(n3, {n2, n3}), Stops(n3), Stops(n2), Invites(n3, {n2, n3})>>
=============================================================================
