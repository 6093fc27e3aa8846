----------------------- MODULE MCMajorityRestart_Bugs ------------------------
(****************************************************************************)
(* Planted bugs of MajorityRestart. Each is put in place of a definition by *)
(* a configuration, MCMajorityRestart_<Bug>.                                *)
(****************************************************************************)
EXTENDS MCMajorityRestart

(* Any majority of the nodes restarts, although the last view was smaller.  *)
IgnoresViews(R) == TRUE

(* Only the last known view is considered, not the accepted proposals.      *)
IgnoresProposals(R, s) ==
    {systems[s].views[k] :
        k \in {Max({r[2].known : r \in {q \in R : q[2].system = s}})} \ {0}}

(* A node that has lost its directory counts as if it had never voted.      *)
CountsEmptyDisks(R) == IF \E r \in R : r[2].counts THEN R ELSE {}

(* A node starts on what it heard before the others pledged themselves.     *)
TrustsInvitation(s) == {r[1] : r \in systems[s].pledges} = systems[s].founders

(* A pledge is not stored: after a crash, the node testifies again.         *)
ForgetsPledge(d) == d
=============================================================================
