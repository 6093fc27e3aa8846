--------------------------- MODULE MCRecovery_Bugs ---------------------------
(****************************************************************************)
(* Planted bugs of the rules of Durability, which Recovery composes. Each   *)
(* definition here is wrong on purpose, and a model puts it in place of the *)
(* right one. These models include callers, so that a loss of data shows as *)
(* a violation of Store.                                                    *)
(*                                                                          *)
(* The group is the set of members of a logged service. The watermark,      *)
(* which the cluster stores, names the latest view in which updates may     *)
(* have been acknowledged. A mark (`mark`, `marks`) describes how far a log *)
(* goes. A holder is a node that counts as having a log. A start number     *)
(* counts the restarts of the group. A forced quorum is an operator's order *)
(* to continue with a minority of the nodes, and begins a new era.          *)
(****************************************************************************)
EXTENDS MCReadsGuards

(****************************************************************************)
(* When to acknowledge                                                      *)
(****************************************************************************)

(* Planted bug: an update is answered before it is logged. The right rule   *)
(* is that a member answers only when its log has all that it has applied.  *)
(* With the bug, an acknowledged update can be lost.                        *)
AnswersFirst(mark, logged) == TRUE

(* Planted bug: an update is answered before the watermark has been raised  *)
(* to its view. The right rule is that the answer waits for the watermark,  *)
(* which tells a restart how far a log must go. With the bug, an            *)
(* acknowledged update can be lost.                                         *)
RaisesLate(mark, position) == TRUE

(* Planted bug: the watermark is raised to a view that has fewer than half  *)
(* of the nodes with a log. The right rule is that only a view with at      *)
(* least half of those nodes may raise the watermark, and so acknowledge    *)
(* updates. With the bug, an update can be acknowledged while too few nodes *)
(* have it.                                                                 *)
TooFew(mark, nodes) == TRUE

(* Planted bug: a member raises the watermark before all members have       *)
(* logged the view. The right rule is that it waits for all of them. With   *)
(* the bug, a majority of the logs may all be behind the watermark, and so  *)
(* be unable to restart the group.                                          *)
RaisesEarly(mark, logged) == TRUE

(****************************************************************************)
(* Who is a holder                                                          *)
(****************************************************************************)

(* Planted bug: a node no longer counts as having a log once its member has *)
(* failed. The right rule is that the node still counts in the service's    *)
(* quorums, because its log is still on its disk. With the bug, an update   *)
(* can be acknowledged while too few nodes have it.                         *)
ForgetsHolders(mark, nodes, listed) == Elements(nodes)

(* Planted bug: after a restart, only the nodes that took part in the       *)
(* restart count as having a log. The right rule is that absent nodes with  *)
(* a log still count in the service's quorums, unless an operator has       *)
(* forced the restart. With the bug, an update can be acknowledged while    *)
(* too few nodes have it.                                                   *)
HoldersInLobby(mark, survey) == DOMAIN survey.marks

(* Planted bug: a learner counts in the service's quorums. The right rule   *)
(* is that a node without a vote, such as a learner, counts only if no      *)
(* voter has a log. With the bug, an update can be acknowledged while too   *)
(* few voters have it.                                                      *)
CountsLearners(mark, nodes) == Possible(nodes) \cap mark.holders

(****************************************************************************)
(* Whether a log suffices                                                   *)
(****************************************************************************)

(* Planted bug: the group restarts from a log that does not reach the       *)
(* watermark. The right rule is that the log must reach the latest view in  *)
(* which updates may have been acknowledged, which the watermark names.     *)
(* With the bug, an acknowledged update can be lost.                        *)
IgnoresWatermark(mark, marks) == TRUE

(* Planted bug: the group restarts from a log that may lack its end.        *)
TrustsShortLog(marks, watermarks) == \E m \in DOMAIN marks : Reaches(marks[m], watermarks)

(* Planted bug: the group restarts by trusting a watermark that may be      *)
(* stale. The right rule is that a watermark that was found to be possibly  *)
(* stale is trusted only after it has been raised again. With the bug, an   *)
(* acknowledged update can be lost.                                         *)
IgnoresDoubt(watermarks) == watermarks.starts > 0

(* Planted bug: when the watermarks are lost, a restart of the service      *)
(* takes an empty log as proof that its node has logged nothing. The right  *)
(* rule accepts only intact logs as proof, because a node may have lost its *)
(* disk. With the bug, an acknowledged update can be lost.                  *)
TrustsEmptyLog(marks, counted, nodes) == TRUE

(* Planted bug: when the watermarks are lost, a restart of the service      *)
(* takes from the most advanced log which nodes have a log. The right rule  *)
(* relies only on nodes that are certain to count in every later view too.  *)
(* With the bug, the logs that are present can pass for a majority although *)
(* a later view had other nodes, so an acknowledged update can be lost.     *)
TrustsFarthestLog(marks, nodes) ==
    IF \E m \in DOMAIN marks : marks[m].knownHolders.version = nodes.version THEN Counted(Best(marks), nodes) ELSE {}

(* Planted bug: a restart of the service relies on outdated records of      *)
(* which nodes have a log. If the watermarks are lost, a restart uses such  *)
(* records, which the logs contain, to decide whether enough logs are       *)
(* present. The right rule ignores a record from before the last change of  *)
(* the cluster's list of nodes. The bug uses every record, so an            *)
(* acknowledged update can be lost.                                         *)
TrustsEarlierList(marks, nodes) == Countable(nodes) \cap UNION {marks[m].knownHolders.nodes : m \in DOMAIN marks}

(* Planted bug: member A decides to restart the group, and goes ahead       *)
(* although member B has restarted the group in the meantime. The right     *)
(* rule is that A may not go ahead then. With the bug, an acknowledged      *)
(* update can be lost.                                                      *)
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
(* numbers of updates, and not by the views. The right rule is that the     *)
(* views are compared first, to decide whether the joiner's log may have    *)
(* updates that the group lacks. With the bug, such a log can be            *)
(* overwritten.                                                             *)
ComparesUpdatesOnly(mark, state) == mark.updates > state.updates

(* Planted bug: after a forced quorum, a joiner assumes that the group has  *)
(* all updates of its log, if that log is no longer than the group's. But   *)
(* the log may come from the other side of a partition, which has counted   *)
(* its own updates. The right rule allows for that. With the bug, the log   *)
(* can be overwritten.                                                      *)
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

(* Planted bug: two restarts of the group can get the same start number. If *)
(* the watermarks cannot be trusted, the right rule allows for an absent    *)
(* log that has already used the next number. The bug simply adds one to    *)
(* the number in the restarting member's log.                               *)
CountsOn(mark, watermarks) == FALSE

(****************************************************************************)
(* Whether a removal endangers data                                         *)
(****************************************************************************)

(* Planted bug: any node may be removed, even if it has the only copy of    *)
(* the data. The right rule is that a node is removed from the cluster only *)
(* if enough other nodes have the latest log. With the bug, an acknowledged *)
(* update can be lost.                                                      *)
RemovesAny(m, copies) == TRUE

(* Planted bug: a node may be removed as long as one other node has the     *)
(* latest log. The right rule requires enough copies for a quorum. With the *)
(* bug, a removal can leave the latest log on only one node.                *)
LeavesOneCopy(m, copies) == copies.latest \cap (copies.listed \ {m}) # {}

(* Planted bug: the operator is not warned to keep a removed node's         *)
(* directory if one remaining node has the latest log. The right rule is    *)
(* that the warning lasts until a majority of the remaining nodes have the  *)
(* latest log. With the bug, a removal can leave only one copy of the data, *)
(* and nobody is told.                                                      *)
SilentWithOneCopy(latest, nodes) == latest \cap nodes # {}

(* Planted bug: the operator is not warned to keep a removed node's         *)
(* directory if exactly half of the remaining nodes have the latest log.    *)
(* The right rule is that the warning lasts until more than half have it.   *)
(* With the bug, the data has too few copies, and nobody is told.           *)
SilentWithHalf(latest, nodes) == IsHalf(latest, nodes)

(* Planted bug: the warning to keep a removed node's data directory         *)
(* overlooks nodes that have founded the service but have written no log    *)
(* yet. The right rule counts them among the service's nodes, of which a    *)
(* majority must have the latest log. With the bug, the warning ends too    *)
(* early. Member m reports the nodes, and l is the cluster's list of nodes. *)
OmitsFounder(m, l) == {n \in Counted(replica[m], l) : log[n].starts > 0}

(****************************************************************************)
(* Assumptions that are dropped                                             *)
(****************************************************************************)

(* An override that a model puts in place of an assumption, to show that a  *)
(* guarantee fails without the assumption.                                  *)
Anything == TRUE
=============================================================================
