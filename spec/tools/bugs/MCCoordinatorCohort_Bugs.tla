---------------------- MODULE MCCoordinatorCohort_Bugs -----------------------
(****************************************************************************)
(* Planted bugs of CoordinatorCohort. Each is a definition that is wrong on *)
(* purpose. A model in models.toml puts it in place of the right            *)
(* definition, and TLC must then find a violation.                          *)
(*                                                                          *)
(* The participants are the members that can carry out a request's action.  *)
(* One of them, the coordinator, does so and replies. The others, the       *)
(* cohorts, stand by in case it fails. A null reply tells the caller not to *)
(* wait for its sender.                                                     *)
(****************************************************************************)
EXTENDS MCCoordinatorCohort

(* Planted bug: the coordinator sends its reply only to the caller. The     *)
(* right rule also sends it to the cohorts, which stand by to take over.    *)
(* With the bug, a cohort may reply a second time after the coordinator has *)
(* failed.                                                                  *)
NoCopy == {Caller}

(* Planted bug: a cohort takes over before it has read the coordinator's    *)
(* last messages. The right rule is that cohort p counts a member as failed *)
(* only when the failure is delivered to p, after that member's messages.   *)
(* With the bug, a request can get two replies.                             *)
Hasty(p) == crashed

(* Planted bug: a member that takes no part in a request stays silent. The  *)
(* right rule is that it sends a null reply, which tells the caller not to  *)
(* wait for it. With the bug, the caller waits for ever when all            *)
(* participants have failed.                                                *)
Silent(p) == FALSE

(* Planted bug: the cohorts send null replies, which tell the caller not to *)
(* wait for them. The right rule is that only members that take no part in  *)
(* the request do so. With the bug, the caller gives up when the            *)
(* coordinator fails, although a cohort takes over.                         *)
CohortsPass(p) == p # Line[1]

(* Planted bug: a stopping member begins new actions, and interrupts them   *)
(* when it leaves. The right rule is that a stopping member p declines a    *)
(* request, unless its own work needs the request or no other member could  *)
(* take over.                                                               *)
KeepsAccepting(p) == TRUE

(* Planted bug: a member that leaves counts as crashed. So a cohort         *)
(* believes that the action may have run, although nobody has begun it. The *)
(* right rule is that cohort p also heeds the farewell, with which a        *)
(* leaving member says that it has left no action half done.                *)
NoFarewell(p) == Seen(p, "decline")
=============================================================================
