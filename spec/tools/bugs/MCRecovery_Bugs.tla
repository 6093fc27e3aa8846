--------------------------- MODULE MCRecovery_Bugs ---------------------------
(****************************************************************************)
(* Planted bugs of the rules of Durability, which Recovery composes. Each   *)
(* definition here is wrong on purpose, and a model puts it in place of the *)
(* right one. These models include callers, so that a loss of data shows as *)
(* a violation of Store.                                                    *)
(****************************************************************************)
EXTENDS MCReadsGuards

(****************************************************************************)
(* When to acknowledge                                                      *)
(****************************************************************************)

(* Planted bug: an update is answered before it is logged.                  *)
AnswersFirst(mark, logged) == TRUE

(* Planted bug: an update is answered before the watermark has been raised  *)
(* to its view.                                                             *)
RaisesLate(mark, position) == TRUE

(* Planted bug: the watermark is raised to a view that has fewer than half  *)
(* of the nodes with a log.                                                 *)
TooFew(mark, nodes) == TRUE

(* Planted bug: a member raises the watermark before all members have       *)
(* logged the view.                                                         *)
RaisesEarly(mark, logged) == TRUE

(****************************************************************************)
(* Who is a holder                                                          *)
(****************************************************************************)

(* Planted bug: a node no longer counts as having a log once its member has *)
(* failed.                                                                  *)
ForgetsHolders(mark, nodes, listed) == Elements(nodes)

(* Planted bug: after a restart, only the nodes that took part in the       *)
(* restart count as having a log.                                           *)
HoldersInLobby(mark, survey) == DOMAIN survey.marks

(* Planted bug: a learner counts in the service's quorums.                  *)
CountsLearners(mark, nodes) == Possible(nodes) \cap mark.holders

(****************************************************************************)
(* Whether a log suffices                                                   *)
(****************************************************************************)

(* Planted bug: the group restarts from a log that does not reach the       *)
(* watermark.                                                               *)
IgnoresWatermark(mark, marks) == TRUE

(* Planted bug: the group restarts from a log that may lack its end.        *)
TrustsShortLog(marks, watermarks) == \E m \in DOMAIN marks : Reaches(marks[m], watermarks)

(* Planted bug: the group restarts by trusting a watermark that may be      *)
(* stale.                                                                   *)
IgnoresDoubt(watermarks) == watermarks.starts > 0

(* Planted bug: an empty log counts as proof that its node never got        *)
(* farther.                                                                 *)
TrustsEmptyLog(marks, counted, nodes) == TRUE

(* Planted bug: without the watermarks, the group restarts from logs that   *)
(* are a majority of the nodes that the farthest log names, although a      *)
(* later view may have had other nodes.                                     *)
TrustsFarthestLog(marks, nodes) ==
    IF \E m \in DOMAIN marks : marks[m].knownHolders.version = nodes.version THEN Counted(Best(marks), nodes) ELSE {}

(* Planted bug: without the watermarks, a restart relies on the nodes that  *)
(* the logs have recorded under an earlier list of nodes.                   *)
TrustsEarlierList(marks, nodes) == Countable(nodes) \cap UNION {marks[m].knownHolders.nodes : m \in DOMAIN marks}

(* Planted bug: a member restarts the group, although another member has    *)
(* done so since the first one decided to.                                  *)
ClaimsLate(starts, view, watermarks) == TRUE

(* Planted bug: each restart raises the watermark to the end of the         *)
(* restarting member's log. The other logs may then all be behind the       *)
(* watermark, and so be unable to restart the group.                        *)
RaisesAtRestart(mark, watermarks) == PositionOf(mark)

(****************************************************************************)
(* When a longer log is discarded                                           *)
(****************************************************************************)

(* Planted bug: a returning member is refused because its log has updates   *)
(* that the group lacks, although these were never confirmed.               *)
RefusesTheAbsent(mark, state) == {}

(* Planted bug: a joiner compares its log with the group only by the        *)
(* numbers of updates, and not by the views.                                *)
ComparesUpdatesOnly(mark, state) == mark.updates > state.updates

(* Planted bug: after a forced quorum, a joiner assumes that the group has  *)
(* all updates of its log, if that log is no longer than the group's.       *)
TrustsTheNumbers(mark, state) == FALSE

(****************************************************************************)
(* Eras                                                                     *)
(****************************************************************************)

(* Planted bug: after a forced quorum, the group begins no new era, and so  *)
(* continues to count the evicted nodes.                                    *)
KeepsEra(mark, nodes) == FALSE

(* Planted bug: a forced recovery takes the log of the first node, even if  *)
(* that log is lost or from before a restore. This definition allows no     *)
(* unforced restart, because the bug's model needs none.                    *)
ForcesFirstLog(n, survey) == survey.forced /\ n = Least(DOMAIN survey.marks)

(* Planted bug: a restart without the watermarks takes the next start       *)
(* number after that of its log, although an absent log may already have    *)
(* that number.                                                             *)
CountsOn(mark, watermarks) == FALSE

(****************************************************************************)
(* Whether a removal endangers data                                         *)
(****************************************************************************)

(* Planted bug: any node may be removed, even if it has the only copy of    *)
(* the data.                                                                *)
RemovesAny(m, copies) == TRUE

(* Planted bug: a node may be removed as long as one other node has the     *)
(* latest log.                                                              *)
LeavesOneCopy(m, copies) == copies.latest \cap (copies.listed \ {m}) # {}

(* Planted bug: the operator is not warned to keep a removed node's         *)
(* directory if one remaining node has the latest log.                      *)
SilentWithOneCopy(latest, nodes) == latest \cap nodes # {}

(* Planted bug: the operator is not warned to keep a removed node's         *)
(* directory if exactly half of the remaining nodes have the latest log.    *)
SilentWithHalf(latest, nodes) == IsHalf(latest, nodes)

(* Planted bug: the warning to keep a removed node's directory overlooks    *)
(* the founders that have no log yet.                                       *)
OmitsFounder(m, l) == {n \in Counted(replica[m], l) : log[n].starts > 0}

(****************************************************************************)
(* Assumptions that are dropped                                             *)
(****************************************************************************)

Anything == TRUE
=============================================================================
