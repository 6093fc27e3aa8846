------------------------------ MODULE Recovery -------------------------------
(****************************************************************************)
(* A logged service as a whole: a group of the members of Durability, with  *)
(* their disks, the watermarks, faults and an operator. This module has no  *)
(* rules of its own. Each step of a member is an action of Durability,      *)
(* whose parameters come from here. DurabilityDecisions defines the terms   *)
(* mark, start, holder, covered view and lobby.                             *)
(*                                                                          *)
(* RecoveryGroup has the steps of a running group. This module adds how     *)
(* members enter the group, how the group restarts after all members have   *)
(* failed, what can happen to disks and to the cluster, and the guarantees. *)
(* Reads adds the callers, and refines Store.                               *)
(*                                                                          *)
(* The cluster appears as two variables: the watermarks and the list of     *)
(* nodes, as every active node knows them. LoggedCluster connects them to   *)
(* Lifecycle.                                                               *)
(*                                                                          *)
(* The module leaves out the settings `nodes` and `prefer_availability`,    *)
(* members of older releases, and logs that are added to a running service. *)
(*                                                                          *)
(* A start is one run of the group, from its creation until all its members *)
(* have failed. A mark says how far a log goes. A holder is a node that has *)
(* a log of the service. The watermark, stored outside the logs, is the     *)
(* latest view in which an update may have been acknowledged. A view is     *)
(* covered once the watermark has reached it. The lobby is the set of       *)
(* members that wait to restart the group. A version is a sequence of       *)
(* updates, and is confirmed once no crash can lose it.                     *)
(*                                                                          *)
(* Source: Birman and Joseph 1987, sections 3.6 and 3.8; Skeen, Determining *)
(* the Last Process to Fail, 1985. Both assume that logs are never lost.    *)
(* Python: src/vsync/tools/durability/                                      *)
(****************************************************************************)
EXTENDS RecoveryGroup

NoBackup == [node |-> 0, mark |-> NoMark, version |-> <<>>]

(* The initial state, in which all logs are empty and every member waits to *)
(* enter the group. A node that is down is modelled as a member that is     *)
(* waiting and takes no step. So all members begin in the state after Open, *)
(* which opens the log. The next sentence is a template with which          *)
(* counterexamples begin. At first, the group has the members `group`, and  *)
(* the watermark is at view `known.view[2]` of start `known.view[1]`.       *)
RecoveryInit ==
    /\ phase = [n \in Node |-> "waiting"] /\ fate = [n \in Node |-> ""] /\ replied = [n \in Node |-> 0]
    /\ log = [n \in Node |-> NoMark] /\ replica = log /\ writing = log
    /\ surveyed = [n \in Node |-> NoPosition] /\ raising = surveyed /\ covered = surveyed
    /\ knownHolders = [n \in Node |-> NoKnownHolders]
    /\ group = {} /\ inbox = [n \in Node |-> <<>>] /\ sent = {} /\ answers = {}
    /\ data = inbox /\ stored = inbox /\ inherited = replied /\ backup = NoBackup
    /\ known = NothingKnown /\ list = Voting(Founders) /\ relisting = {}
    /\ history = << <<>> >> /\ served = Founders /\ holders = Founders /\ forcedFrom = 0
    /\ remaining = {} /\ lost = {} /\ rolledBack = {}

Waiting == {n \in list.listed : phase[n] = "waiting"}

Load(n, version) == Set(data, n, version) /\ Set(inherited, n, Len(version))

(****************************************************************************)
(* Restarting the group                                                     *)
(****************************************************************************)

(* The current time, from which a new era takes its number. We assume that  *)
(* the clock is ahead of the number of every start of the group and every   *)
(* era so far, even of one that nobody present knows of.                    *)
Clock ==
    1 + Greatest({known.starts, known.era, list.era, forcedFrom, backup.mark.starts}
                    \cup {log[n].starts : n \in Node} \cup {replica[n].starts : n \in Node} \cup {a.view[1] : a \in answers})

(* The record from which a member decides whether to restart the group,     *)
(* when the members Q wait together for a restart. It says how far their    *)
(* logs go, and has the watermarks and the cluster's list of nodes.         *)
(* `forced` is true if an operator forces the restart. We assume that the   *)
(* member has waited for further members, and that no other node is         *)
(* running, because the rules then allow the most.                          *)
Survey(Q, forced) ==
    [marks |-> [m \in Q |-> log[m]], known |-> known, list |-> list,
     running |-> Q, waited |-> TRUE, forced |-> forced, clock |-> Clock]

(* The nodes in Q whose logs were replaced by a backup without anybody      *)
(* noticing, but can be checked at a restart by the members Q. A log can be *)
(* checked if another member of its last view is in Q, with an intact log.  *)
(* Comparing the two logs either exposes the backup, or shows that it lacks *)
(* nothing.                                                                 *)
Compared(Q) == {n \in rolledBack \cap Q : NodesIn(log[n]) \cap (Q \ lost) # {}}

(* The sequences of updates with which a new era may begin, if it begins    *)
(* from the logs of the nodes Q. A log from before a restore counts only if *)
(* these nodes have no other log.                                           *)
VersionsAt(Q) ==
    LET logs == {m \in Q : log[m].starts > 0}
        own  == {m \in logs : ~ IsForeign(log[m], known)}
    IN  IF logs = {} THEN {<<>>} ELSE {stored[m] : m \in IF own = {} THEN logs ELSE own}

Reload(n, Q, forced) ==
    /\ n \in Q /\ Q \subseteq Waiting
    /\ \E survey \in {Survey(Q, forced)} :
        /\ Restart(n, survey, n)
        /\ known' = [known EXCEPT !.view = surveyed'[n], !.starts = StartsAtRestart(survey)]
    /\ Load(n, stored[n]) /\ rolledBack' = rolledBack \ (Compared(Q) \cap {n})
    /\ remaining' = IF forced \/ IsForced THEN remaining \cup VersionsAt(Q) ELSE remaining
    /\ UNCHANGED <<ordering, stored, backup, lost, list, relisting, answers, history, served, holders>>

(* Member n decides to restart the group from its log, which has the        *)
(* updates `stored[n]` and ends in view `log[n].view` of start              *)
(* `log[n].starts`; the lobby has the members Q. The lobby is the set of    *)
(* members that wait for the restart after all members have failed.         *)
RestartGroup(n, Q) == group = {} /\ Reload(n, Q, FALSE) /\ UNCHANGED forcedFrom

(* Member n creates the group. Only one group has the name at a time.       *)
Create(n) ==
    /\ phase[n] = "restarting" /\ group = {}
    /\ Install(n, 1, <<n>>, list) /\ group' = {n}
    /\ UNCHANGED <<inbox, sent, memory, disks, cluster, promised>>

(* Member n gives its start the number `known'.starts`. It does so by       *)
(* raising the watermark that counts the starts of the group. A start is    *)
(* one run of the group. So this step records, outside the logs, that n has *)
(* restarted the group.                                                     *)
ClaimStart(n) ==
    /\ n \in group /\ Claim(n, known)
    /\ known' = [known EXCEPT !.starts = replica[n].starts]
    /\ UNCHANGED <<ordering, memory, disks, list, relisting, promised>>

(****************************************************************************)
(* Joining                                                                  *)
(****************************************************************************)

(* Member n joins the group, and gets the state of member m.                *)
JoinGroup(n, m) ==
    /\ n \in Waiting /\ m \in group /\ phase[m] = "serving" /\ inbox[m] = <<>>
    /\ n \notin NodesIn(replica[m])    \* an earlier member at that node has to leave the view first
    /\ \E view \in {replica[m].view + 1}, nodes \in {Append(replica[m].nodes, n)} :
        /\ Join(n, [replica[m] EXCEPT !.view = view, !.nodes = nodes, !.holders = HoldersInView(replica[m], nodes, list)])
        /\ inbox' = ToGroup(NewView(view, nodes, FALSE))
    /\ group' = group \cup {n} /\ Load(n, data[m])
    /\ UNCHANGED <<sent, disks, cluster, promised>>

(* Member n compares its log with the group. If it is refused, it fails.    *)
CompareLog(n) ==
    /\ Compare(n, known, TRUE)
    /\ group' = IF phase'[n] = "refused" THEN group \ {n} ELSE group
    /\ UNCHANGED <<inbox, sent, memory, disks, cluster, promised>>

(* Member n has created the group, or another member has logged a view that *)
(* contains n. Only then may n begin to write its log.                      *)
IsIntroduced(n) == replica[n].nodes = <<n>> \/ HaveLogged(n) \ {n} # {}

(* Member n begins to serve.                                                *)
Serve(n) == IsIntroduced(n) /\ Admit(n) /\ UNCHANGED <<ordering, memory, disks, cluster, promised>>

(****************************************************************************)
(* Faults                                                                   *)
(****************************************************************************)

(* The common part of all steps that end the member at node n, such as a    *)
(* crash. A write in flight is lost. The next member at node n opens the    *)
(* log, and finds the sequence of updates `version` in it. `mark` says how  *)
(* far that log goes.                                                       *)
Reopen(n, mark, version) ==
    /\ Open(n, mark) /\ Set(stored, n, version) /\ Load(n, <<>>)
    /\ group' = group \ {n} /\ Set(inbox, n, <<>>) /\ relisting' = relisting \ {n}
    /\ UNCHANGED <<sent, backup, list, answers, history, served, holders>>

(* Member n stops. It may have crashed, or given up an attempt to join or   *)
(* restart the group.                                                       *)
Crash(n) ==
    /\ phase[n] # "waiting" /\ Reopen(n, log[n], stored[n])
    /\ UNCHANGED <<known, forcing, lost, rolledBack>>

(* The log of node n is lost. If `damaged` is true, the next member finds a *)
(* damaged log, and so knows of the loss.                                   *)
LoseLog(n, damaged) ==
    /\ Reopen(n, [NoMark EXCEPT !.damaged = damaged], <<>>)
    /\ lost' = lost \cup {n} /\ rolledBack' = rolledBack \ {n}
    /\ UNCHANGED <<known, forcing>>

(* An operator makes a copy of the log of node n.                           *)
CopyLog(n) ==
    /\ log[n].starts > 0 /\ backup' = [node |-> n, mark |-> log[n], version |-> stored[n]]
    /\ UNCHANGED <<members, ordering, memory, stored, lost, rolledBack, cluster, promised>>

(* The log of node n goes back to the copy that an operator has made, with  *)
(* the updates `backup.version` (may visibly lack its end: `short`). In     *)
(* other words, an operator overwrites the log with an earlier backup of    *)
(* it. `short` is true if the next member can see that the end of the log   *)
(* is missing.                                                              *)
PutBack(n, short) ==
    /\ backup.node = n /\ Reopen(n, [backup.mark EXCEPT !.short = short], backup.version)
    /\ lost' = lost \cup {n} /\ rolledBack' = IF short THEN rolledBack \ {n} ELSE rolledBack \cup {n}
    /\ UNCHANGED <<known, forcing>>

(* The stale values that the watermarks may have at nodes that have missed  *)
(* some raises, and also their current value. The faults and forced quorums *)
(* that set the watermarks back choose from this set. It is enough to try   *)
(* the views in which the logs end, because a watermark matters only by how *)
(* it compares with those views.                                            *)
EarlierWatermarks ==
    LET views == {v \in {NoPosition, known.view} \cup {PositionOf(log[n]) : n \in Node} : ~ Before(known.view, v)}
    IN  {[known EXCEPT !.view = v, !.starts = s] : <<v, s>> \in {x \in views \X (0..known.starts) : x[1][1] <= x[2]}}

InDoubt(marks) ==
    IF marks.starts = 0 THEN NothingKnown ELSE [marks EXCEPT !.doubted = Later(marks.view, <<0, 1>>)]

(* All nodes restart, and the watermark is in doubt: it is now at view      *)
(* `w.view[2]` of start `w.view[1]`, and the last known start is            *)
(* `w.starts`. Too few nodes still have their data directories, so they     *)
(* know that their watermarks may be stale.                                 *)
ForgetWatermarks(w) ==
    /\ \A n \in Node : phase[n] = "waiting"
    /\ known' = InDoubt(w)
    /\ UNCHANGED <<members, ordering, memory, disks, list, relisting, promised>>

(****************************************************************************)
(* The operator gives data up                                               *)
(****************************************************************************)

(* An operator forces a recovery of the members Q, and n restarts the       *)
(* group.                                                                   *)
ForceRecovery(n, Q) == group = {} /\ Reload(n, Q, TRUE) /\ forcedFrom' = replica'[n].starts

(* An operator forces a quorum of the nodes Q, which have the watermarks w. *)
(* The members at these nodes continue, even if the other nodes had         *)
(* excluded them and have applied further updates.                          *)
ForceQuorum(Q, w) ==
    /\ Q \subseteq list.listed /\ Q \cap Voters \notin {{}, Voters}
    /\ UNCHANGED <<members, memory, disks, answers, history, served, holders>>
    /\ \E running \in {{n \in Q : phase[n] = "serving"}} :
        /\ \A n, m \in running : replica[n].starts = replica[m].starts /\ AgreedView(n) = AgreedView(m)
        /\ Flush(running) /\ relisting' = running
        /\ remaining' = remaining \cup (IF running = {} THEN VersionsAt(Q) ELSE {Incoming(n)' : n \in running})
    /\ list' = [list EXCEPT !.learners = @ \cup (Voters \ Q), !.era = Clock, !.version = @ + 1]
    /\ known' = w /\ forcedFrom' = Clock

(* An operator restores the backup at node n, in a cluster that is down.    *)
(* The backup replaces the log of n, and the restore orders a new era.      *)
Restore(n) ==
    /\ backup # NoBackup /\ \A m \in Node : phase[m] = "waiting"
    /\ \E mark \in {Restored(backup.mark, known, 0)} :
        /\ Reopen(n, mark, backup.version)
        /\ known' = [view |-> PositionOf(mark), starts |-> Larger(known.starts, mark.starts),
                     doubted |-> NoPosition, era |-> Clock + 1]
    /\ forcedFrom' = Clock + 1 /\ remaining' = remaining \cup {backup.version}
    /\ lost' = lost \cup {n} /\ rolledBack' = rolledBack \ {n}

(****************************************************************************)
(* The operator replaces a host                                             *)
(****************************************************************************)

(* A record that says which nodes have the data of the service, as a node   *)
(* sees it while the nodes `up` are running. A node uses it to decide       *)
(* whether a node may be removed or become a voter. DurabilityDecisions     *)
(* explains the fields.                                                     *)
CopiesAmong(up) ==
    [logged  |-> known.view # NoPosition, states |-> group,
     latest  |-> {n \in up : Reaches(log[n], known)},
     holders |-> {n \in Voters : log[n].starts > 0},
     listed  |-> list.listed, strict |-> list.strict]

ChangeList(next) ==
    /\ list' = [next EXCEPT !.version = @ + 1] /\ relisting' = {n \in Node : phase[n] = "serving"}
    /\ UNCHANGED <<ordering, memory, stored, backup, rolledBack, known, answers, history, forcing>>

(* True if node n is still in the current view of some member of the group, *)
(* or in a view that such a member has yet to install.                      *)
IsInSomeView(n) ==
    \E m \in group : \/ n \in NodesIn(replica[m])
                     \/ \E event \in Elements(inbox[m]) : event.kind = "view" /\ n \in Elements(event.nodes)

(* Node n is added to the list, as a learner. If the node was listed        *)
(* before, its earlier member must have left all views.                     *)
AddNode(n) ==
    /\ n \notin list.listed /\ ~ IsInSomeView(n)
    /\ ChangeList([list EXCEPT !.listed = @ \cup {n}, !.learners = @ \cup {n}])
    /\ UNCHANGED <<members, lost, served, holders>>

(* The learner n becomes a voter, even if it has waited for its log in      *)
(* vain. A learner is a node of the cluster that does not vote yet.         *)
(* Normally it is promoted once it has written a log of the service. The    *)
(* wait for that log has a time limit, so this step does not require the    *)
(* log.                                                                     *)
PromoteNode(n) ==
    /\ n \in list.learners /\ Promote(n, CopiesAmong(list.listed), TRUE)
    /\ ChangeList([list EXCEPT !.learners = @ \ {n}])
    /\ UNCHANGED <<lost, served, holders>>

Unlist(n) ==
    /\ n \in list.listed /\ Voters # {n} /\ served' = served \ {n}
    /\ ChangeList([list EXCEPT !.listed = @ \ {n}, !.learners = @ \ {n}])

(* The members of the group that have the latest log. Such a log goes at    *)
(* least as far as the view that the watermark names.                       *)
UpToDate == {n \in group : Reaches(log[n], known)}

(* The nodes that count in the service's quorums according to member m, if  *)
(* l is the cluster's list of nodes. They include an initial node of the    *)
(* cluster that has yet to write its first log. The field `holders` of      *)
(* CopiesAmong, in contrast, has only nodes with a log.                     *)
ServiceNodes(m, l) == Counted(replica[m], l)

(* True if more than half of the service's `nodes` are in `latest`, the set *)
(* of nodes with the latest log. Exactly half would not be enough. Suppose  *)
(* that nodes 1 and 2 confirm updates while the member at 3 is down, and    *)
(* that 2 is then removed. The updates are now on only one disk.            *)
HasEnoughCopies(latest, nodes) == IsMajority(latest, nodes)

Vouching(l) == {m \in UpToDate \cap l.listed : HasEnoughCopies(UpToDate, ServiceNodes(m, l))}

(* True if the operator is warned to keep the data directories of removed   *)
(* nodes, because too few remaining nodes have the latest log. l is the     *)
(* cluster's list of nodes. The warning is printed at the removal, and      *)
(* whenever the operator lists the nodes.                                   *)
MustKeep(l) == Vouching(l) = {}

(* The nodes on whose disks the confirmed updates rely after the running    *)
(* node n is removed. Before its removal, n checks that enough other nodes  *)
(* have the data, and `copies` is what n found (see CopiesAmong). If n had  *)
(* the latest log, the result includes the nodes that n counted. But the    *)
(* check overlooks an initial node of the cluster that has no log yet. In   *)
(* that case the updates still rely on the disk of n, provided that the     *)
(* operator is warned to keep that disk.                                    *)
HoldersWithout(n, copies) ==
    LET counted   == IF copies.holders \subseteq {n} THEN copies.latest ELSE copies.holders
        staying   == holders \cap served \cap Voters
        overlooks == \E m \in holders \ lost : log[m].starts = 0
        next      == [list EXCEPT !.listed = @ \ {n}]
    IN  CASE n \in lost \/ n \notin holders \cup (served \cap Voters) \/ (holders = {n} /\ ~ copies.logged) -> holders
          [] ~ copies.logged \/ n \notin copies.latest -> holders \ {n}
          [] OTHER -> IF ~ overlooks THEN (staying \cup counted) \ {n}
                      ELSE IF MustKeep(next) THEN holders
                      ELSE (staying \cup ServiceNodes(Least(Vouching(next)), next)) \ {n}

(* The running node n is removed from the list. First n checks that enough  *)
(* other nodes have the service's data. NodeRemoval shows that the result   *)
(* of this check is still true when the cluster's list of nodes changes.    *)
RemoveNode(n) ==
    \E copies \in {CopiesAmong(list.listed)} :
        /\ Remove(n, n, copies) /\ Unlist(n)
        /\ holders' = HoldersWithout(n, copies) /\ UNCHANGED lost

(* Node n, which is down, is removed from the list. Nobody can check what   *)
(* its log contains, so the removal counts as the loss of a disk.           *)
RemoveDownNode(n) ==
    /\ phase[n] = "waiting" /\ Unlist(n) /\ lost' = lost \cup {n}
    /\ UNCHANGED <<members, holders>>

(****************************************************************************)
(* Assumptions                                                              *)
(****************************************************************************)

(* An assumption of the guarantees: the group does not restart from a log   *)
(* that was secretly replaced by a backup from the view that the watermark  *)
(* names. A watermark counts views and not updates, so it cannot show that  *)
(* such a backup lacks updates. The restart is allowed if another member of *)
(* the same view is present with its log, since the two logs are then       *)
(* compared.                                                                *)
NoHiddenRollback == \A n \in rolledBack : phase[n] = "restarting" => PositionOf(log[n]) # known.view

(* We assume that if the watermarks are lost altogether, the log of some    *)
(* voter still shows that the service is not new.                           *)
SomethingLeft ==
    known.starts = 0 /\ Latest # <<>> => \E n \in Voters : Shorter([starts |-> 1, view |-> 1, updates |-> 0], log[n])

(* An assumption of the guarantees: the logs are reliable whenever the      *)
(* watermarks are lost or may be stale. Reliable means that no log was      *)
(* secretly replaced by a backup, and that no log is from before the last   *)
(* era. This is not required while an operator is giving up data.           *)
LogsCanVouch ==
    ~ IsTrusted(known) /\ ~ IsForced =>
        /\ Latest # <<>> => rolledBack = {}
        /\ \A n \in Node : log[n].starts = 0 \/ log[n].starts >= forcedFrom

(* An assumption of the guarantees: while an operator forces a new era, no  *)
(* member of an earlier era is still running outside the group.             *)
EvictedHaveEnded ==
    IsForced => \A n \in Node \ group : phase[n] \in {"waiting", "refused"} \/ replica[n].starts >= forcedFrom

Assumptions == NoHiddenRollback /\ SomethingLeft /\ LogsCanVouch /\ EvictedHaveEnded

(****************************************************************************)
(* Guarantees                                                               *)
(****************************************************************************)

(* The nodes whose logs have the latest confirmed version.                  *)
Copies == {n \in Node \ lost : IsPrefix(Latest, stored[n])}

(* Durability. Each member of the group has every confirmed update, in the  *)
(* same order, unless an operator has given data up.                        *)
DurableInv == ~ IsForced => \A n \in group : phase[n] = "serving" => IsPrefix(Latest, data[n])

(* On Half. At least half of the holders have the confirmed updates in      *)
(* their logs, or had them until those were lost. The holders are the nodes *)
(* on whose disks the service relies.                                       *)
OnHalfInv == ~ IsForced => IsHalf(Copies \cup lost, holders)

(* No Silent Weakening. Unless the operator is told to keep the directories *)
(* of the removed nodes, more than half of the service's voters have the    *)
(* confirmed updates, or had them until their logs were lost. The service's *)
(* voters are the cluster's voters that have had a member of the service in *)
(* this era, or whose logs are up to date. A removal of nodes may leave too *)
(* few copies, but only with a warning to the operator (see MustKeep).      *)
(* Nothing is promised while a forced new era has yet to begin, or while    *)
(* the watermarks cannot be trusted.                                        *)
NoSilentWeakeningInv ==
    ~ IsForced /\ IsTrusted(known) /\ served \cap Voters # {} /\ ~ MustKeep(list) =>
        IsMajority(Copies \cup lost, (served \cup UpToDate) \cap Voters)

(* No Overwriting. A member that replaces its log without keeping a copy    *)
(* has each update of that log that was ever confirmed.                     *)
NoOverwritingInv ==
    \A n \in Node : phase[n] = "checked" /\ ~ IsCopied(fate[n]) =>
        Elements(stored[n]) \cap UNION {Elements(history[i]) : i \in DOMAIN history} \subseteq Elements(data[n])

MayRestartAmong(Q) == \E survey \in {Survey(Q, FALSE)} : \E n \in Q : Restarts(n, survey)

(* Majority Restarts. Once the watermark has reached some view, any         *)
(* majority of the nodes with a log can restart the group without an        *)
(* operator. They must still have their logs, and the watermarks must not   *)
(* be lost.                                                                 *)
MajorityRestartsInv ==
    group = {} /\ known.view # NoPosition /\ ~ IsForced =>
        \A Q \in SUBSET (holders \ lost) : IsMajority(Q, holders) => MayRestartAmong(Q)

(* No Refusal. No joiner is refused because of its log, as long as the      *)
(* watermarks are not lost and no data is given up.                         *)
NoRefusalInv == \A n \in Node : phase[n] # "refused"

(****************************************************************************)
(* The specification                                                        *)
(****************************************************************************)

Entering(n) ==
    \/ \E Q \in SUBSET Node : RestartGroup(n, Q)
    \/ \E m \in Node : JoinGroup(n, m)
    \/ Create(n) \/ ClaimStart(n) \/ CompareLog(n) \/ Serve(n)

Working(n) ==
    \/ Deliver(n) \/ StartWrite(n) \/ FinishWrite(n) \/ StartRaise(n) \/ FinishRaise(n)
    \/ SendEra(n) \/ LearnList(n) \/ \E k \in 0..Len(data[n]) : Answer(n, k)

Failing(n) == Crash(n) \/ CopyLog(n) \/ \E flag \in BOOLEAN : LoseLog(n, flag) \/ PutBack(n, flag)

Operating(n) ==
    \/ AddNode(n) \/ PromoteNode(n) \/ RemoveNode(n) \/ RemoveDownNode(n) \/ Restore(n)
    \/ \E Q \in SUBSET Node : ForceRecovery(n, Q)

(* Any step of the service, except the multicast of an update. That step is *)
(* left out so that the module Reads can combine it with a client's call.   *)
ServiceStep ==
    \/ \E n \in Node : Entering(n) \/ Working(n) \/ Failing(n) \/ Operating(n)
    \/ \E Q \in SUBSET Node : Shrink(Q)
    \/ \E w \in EarlierWatermarks : ForgetWatermarks(w) \/ \E Q \in SUBSET Node : ForceQuorum(Q, w)

RecoveryNext == ServiceStep \/ Order(Cardinality(sent) + 1)

RecoverySpec == RecoveryInit /\ [][RecoveryNext]_vars

THEOREM RecoverySpec /\ []Assumptions => [](DurableInv /\ OnHalfInv /\ NoSilentWeakeningInv /\ NoOverwritingInv)
=============================================================================
