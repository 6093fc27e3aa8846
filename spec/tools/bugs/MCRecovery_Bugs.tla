--------------------------- MODULE MCRecovery_Bugs ---------------------------
(****************************************************************************)
(* Planted bugs of the rules of Durability, which Recovery composes. Each   *)
(* is put in place of a definition. Their models have callers, so that a    *)
(* loss of data shows as a violation of Store.                              *)
(****************************************************************************)
EXTENDS MCReadsGuards

(****************************************************************************)
(* When to acknowledge                                                      *)
(****************************************************************************)

(* An update is answered before it is logged.                               *)
AnswersFirst(mark, logged) == TRUE

(* An update is answered before its view is covered.                        *)
RaisesLate(mark, position) == TRUE

(* A view is covered with fewer than half of the holders.                   *)
TooFew(mark, nodes) == TRUE

(* A member raises the watermark before all members have logged the view.   *)
RaisesEarly(mark, logged) == TRUE

(****************************************************************************)
(* Who is a holder                                                          *)
(****************************************************************************)

(* A node stops being a holder when its member fails.                       *)
ForgetsHolders(mark, nodes, listed) == Elements(nodes)

(* After a restart, only the nodes in the lobby are holders.                *)
HoldersInLobby(mark, survey) == DOMAIN survey.marks

(* A learner counts as a holder.                                            *)
CountsLearners(mark, nodes) == Possible(nodes) \cap mark.holders

(****************************************************************************)
(* Whether a log suffices                                                   *)
(****************************************************************************)

(* The group restarts from a log that does not reach the watermark.         *)
IgnoresWatermark(mark, marks) == TRUE

(* It restarts from a log that may lack its end.                            *)
TrustsShortLog(marks, watermarks) == \E m \in DOMAIN marks : Reaches(marks[m], watermarks)

(* It restarts by a watermark that is in doubt.                             *)
IgnoresDoubt(watermarks) == watermarks.starts > 0

(* An empty log counts as proof that its node never got farther.            *)
TrustsEmptyLog(marks, counted, nodes) == TRUE

(* Logs vouch if they are a majority of the holders that the farthest one   *)
(* names.                                                                   *)
TrustsFarthestLog(marks, nodes) ==
    IF \E m \in DOMAIN marks : marks[m].knownHolders.version = nodes.version THEN Counted(Best(marks), nodes) ELSE {}

(* They vouch by what they have recorded under an earlier list.             *)
TrustsEarlierList(marks, nodes) == Countable(nodes) \cap UNION {marks[m].knownHolders.nodes : m \in DOMAIN marks}

(* A member restarts the group although another has done so since its       *)
(* survey.                                                                  *)
ClaimsLate(starts, view, watermarks) == TRUE

(* Each restart raises the watermark to its log, which no other may reach.  *)
RaisesAtRestart(mark, watermarks) == PositionOf(mark)

(****************************************************************************)
(* When a longer log is discarded                                           *)
(****************************************************************************)

(* A member that was absent is refused for its unconfirmed updates.         *)
RefusesTheAbsent(mark, state) == {}

(* A joiner compares only the numbers of updates.                           *)
ComparesUpdatesOnly(mark, state) == mark.updates > state.updates

(* After a forced quorum, a log that is no longer than the group's counts   *)
(* as contained in it.                                                      *)
TrustsTheNumbers(mark, state) == FALSE

(****************************************************************************)
(* Eras                                                                     *)
(****************************************************************************)

(* After a forced quorum, the group continues to count in the old era.      *)
KeepsEra(mark, nodes) == FALSE

(* A forced recovery takes the log of the first node, even if that is lost  *)
(* or from before a restore. The bug's model needs no other restart.        *)
ForcesFirstLog(n, survey) == survey.forced /\ n = Least(DOMAIN survey.marks)

(* A restart without the watermarks takes the number after that of its log. *)
CountsOn(mark, watermarks) == FALSE

(****************************************************************************)
(* Whether a removal endangers data                                         *)
(****************************************************************************)

(* Any node may be removed.                                                 *)
RemovesAny(m, copies) == TRUE

(* A node may be removed if one other has the latest log.                   *)
LeavesOneCopy(m, copies) == copies.latest \cap (copies.listed \ {m}) # {}

(* The operator is told nothing if one remaining node has the latest log.   *)
SilentWithOneCopy(latest, nodes) == latest \cap nodes # {}

(* Or if half of them have it.                                              *)
SilentWithHalf(latest, nodes) == IsHalf(latest, nodes)

(* Only the nodes that have a log count for the warning.                    *)
OmitsFounder(m, l) == {n \in Counted(replica[m], l) : log[n].starts > 0}

(****************************************************************************)
(* Assumptions that are dropped                                             *)
(****************************************************************************)

Anything == TRUE
=============================================================================
