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
(* Source: Birman and Joseph 1987, sections 3.6 and 3.8; Skeen, Determining *)
(* the Last Process to Fail, 1985. Both assume that logs are never lost.    *)
(* Python: src/vsync/tools/durability/                                      *)
(****************************************************************************)
EXTENDS RecoveryGroup

NoBackup == [node |-> 0, mark |-> NoMark, version |-> <<>>]

(* A node that is down is modelled as a member that is waiting and takes no *)
(* step. So all members begin in the state after Open. At first, the group  *)
(* has the members `group`, and the watermark is at view `known.view[2]` of *)
(* start `known.view[1]`.                                                   *)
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

(* What a member learns when the members Q wait together to restart the     *)
(* group. We assume that it has waited for further members, and that no     *)
(* other node is running, because the rules then allow the most.            *)
Survey(Q, forced) ==
    [marks |-> [m \in Q |-> log[m]], known |-> known, list |-> list,
     running |-> Q, waited |-> TRUE, forced |-> forced, clock |-> Clock]

(* The nodes in Q whose logs are older copies, and can be checked against   *)
(* the log of another member of the same view. The comparison either        *)
(* exposes such a copy, or shows that it lacks nothing.                     *)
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
(* `log[n].starts`; the lobby has the members Q.                            *)
RestartGroup(n, Q) == group = {} /\ Reload(n, Q, FALSE) /\ UNCHANGED forcedFrom

(* Member n creates the group. Only one group has the name at a time.       *)
Create(n) ==
    /\ phase[n] = "restarting" /\ group = {}
    /\ Install(n, 1, <<n>>, list) /\ group' = {n}
    /\ UNCHANGED <<inbox, sent, memory, disks, cluster, promised>>

(* Member n gives its start the number `known'.starts`. It does so by       *)
(* raising the watermark that counts the starts of the group.               *)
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

(* Member n may begin to write its log. It has created the group, or an     *)
(* older member has logged a view that contains n.                          *)
IsIntroduced(n) == replica[n].nodes = <<n>> \/ HaveLogged(n) \ {n} # {}

(* Member n begins to serve.                                                *)
Serve(n) == IsIntroduced(n) /\ Admit(n) /\ UNCHANGED <<ordering, memory, disks, cluster, promised>>

(****************************************************************************)
(* Faults                                                                   *)
(****************************************************************************)

(* The member at node n ends, and its write in flight is lost. The next     *)
(* member at that node opens the log, and finds the updates `version` in    *)
(* it, described by `mark`.                                                 *)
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
(* the updates `backup.version` (may visibly lack its end: `short`).        *)
PutBack(n, short) ==
    /\ backup.node = n /\ Reopen(n, [backup.mark EXCEPT !.short = short], backup.version)
    /\ lost' = lost \cup {n} /\ rolledBack' = IF short THEN rolledBack \ {n} ELSE rolledBack \cup {n}
    /\ UNCHANGED <<known, forcing>>

(* The possible values of the watermarks at nodes that have missed later    *)
(* raises. It is enough to try the views of the logs, because a watermark   *)
(* matters only by how it compares with those.                              *)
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

(* An operator restores the copy at node n, in a cluster that is down. The  *)
(* log that n had is lost.                                                  *)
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

(* What a node hears about the copies of the service's data, if the nodes   *)
(* `up` are running. DurabilityDecisions explains the fields.               *)
CopiesAmong(up) ==
    [logged  |-> known.view # NoPosition, states |-> group,
     latest  |-> {n \in up : Reaches(log[n], known)},
     holders |-> {n \in Voters : log[n].starts > 0},
     listed  |-> list.listed, strict |-> list.strict]

ChangeList(next) ==
    /\ list' = [next EXCEPT !.version = @ + 1] /\ relisting' = {n \in Node : phase[n] = "serving"}
    /\ UNCHANGED <<ordering, memory, stored, backup, rolledBack, known, answers, history, forcing>>

(* Some member has yet to install a view without node n.                    *)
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
(* vain. A learner normally waits until it has written a log of the         *)
(* service, but that wait has a time limit.                                 *)
PromoteNode(n) ==
    /\ n \in list.learners /\ Promote(n, CopiesAmong(list.listed), TRUE)
    /\ ChangeList([list EXCEPT !.learners = @ \ {n}])
    /\ UNCHANGED <<lost, served, holders>>

Unlist(n) ==
    /\ n \in list.listed /\ Voters # {n} /\ served' = served \ {n}
    /\ ChangeList([list EXCEPT !.listed = @ \ {n}, !.learners = @ \ {n}])

(* The members whose logs reach the watermark.                              *)
UpToDate == {n \in group : Reaches(log[n], known)}

(* The nodes in the list l that count in the service's quorums, as member m *)
(* reports them. They include a founder that has yet to write its first     *)
(* log, which the `holders` of CopiesAmong do not.                          *)
ServiceNodes(m, l) == Counted(replica[m], l)

(* More than half of the service's nodes have the latest log. Exactly half  *)
(* would not be enough. Suppose that nodes 1 and 2 confirm updates while    *)
(* the member at 3 is down, and that 2 is then removed. The updates are now *)
(* on only one disk.                                                        *)
HasEnoughCopies(latest, nodes) == IsMajority(latest, nodes)

Vouching(l) == {m \in UpToDate \cap l.listed : HasEnoughCopies(UpToDate, ServiceNodes(m, l))}

(* With the list l, the operator is warned to keep the data directories of  *)
(* the removed nodes, because too few remaining nodes have the latest log.  *)
(* The warning is printed at the removal, and whenever the operator lists   *)
(* the nodes.                                                               *)
MustKeep(l) == Vouching(l) = {}

(* The nodes on whose disks the latest confirmed version relies, after the  *)
(* running node n has agreed to its own removal. If n had the latest log,   *)
(* they include the nodes that n has counted in its check. But that check   *)
(* overlooks a founder that has no log yet. In that case the version still  *)
(* relies on the disk of n, provided that the operator is warned to keep    *)
(* that disk.                                                               *)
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

(* The running node n is removed from the list. NodeRemoval shows that its  *)
(* check still holds when the list changes.                                 *)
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

(* We assume that the group does not restart from an older copy of a log    *)
(* that ends in the watermark's own view. A watermark counts views and not  *)
(* updates, so it cannot show what such a copy lacks. The exception is a    *)
(* restart at which another member of that view is present with its log.    *)
NoHiddenRollback == \A n \in rolledBack : phase[n] = "restarting" => PositionOf(log[n]) # known.view

(* We assume that if the watermarks are lost altogether, the log of some    *)
(* voter still shows that the service is not new.                           *)
SomethingLeft ==
    known.starts = 0 /\ Latest # <<>> => \E n \in Voters : Shorter([starts |-> 1, view |-> 1, updates |-> 0], log[n])

(* We assume that the logs are reliable while the watermarks are lost or    *)
(* may be stale. No log is then an older copy, or from before the last era. *)
(* This is not required while an operator is giving up data.                *)
LogsCanVouch ==
    ~ IsTrusted(known) /\ ~ IsForced =>
        /\ Latest # <<>> => rolledBack = {}
        /\ \A n \in Node : log[n].starts = 0 \/ log[n].starts >= forcedFrom

(* We assume that before an operator forces a new era, the members that are *)
(* not meant to continue have ended.                                        *)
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
(* confirmed updates, or had them until their logs were lost.               *)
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

(* All steps except the multicast of an update. Reads combines that         *)
(* multicast with a client's call.                                          *)
ServiceStep ==
    \/ \E n \in Node : Entering(n) \/ Working(n) \/ Failing(n) \/ Operating(n)
    \/ \E Q \in SUBSET Node : Shrink(Q)
    \/ \E w \in EarlierWatermarks : ForgetWatermarks(w) \/ \E Q \in SUBSET Node : ForceQuorum(Q, w)

RecoveryNext == ServiceStep \/ Order(Cardinality(sent) + 1)

RecoverySpec == RecoveryInit /\ [][RecoveryNext]_vars

THEOREM RecoverySpec /\ []Assumptions => [](DurableInv /\ OnHalfInv /\ NoSilentWeakeningInv /\ NoOverwritingInv)
=============================================================================
