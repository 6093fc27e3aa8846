----------------------- MODULE MCNodeListRestart_Bugs ------------------------
(****************************************************************************)
(* Planted bugs in the restart of a cluster whose list of nodes changes.    *)
(****************************************************************************)
EXTENDS MCNodeListRestart

(* All voters are enough, without the learners.                             *)
AreAllVoters(Q) == NewestList(Q).voters \subseteq Q

(* The list of a proposal that was accepted is not counted.                 *)
OnlyKnownList(Q) == {NewestList(Q)}

(* The list changes although the voters may forget that.                    *)
AnyList(view, list) == TRUE

(* The new system keeps the version of its list.                            *)
SameVersion(Q) == NewestList(Q)
=============================================================================
