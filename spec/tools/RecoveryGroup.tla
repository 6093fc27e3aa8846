---------------------------- MODULE RecoveryGroup ----------------------------
(****************************************************************************)
(* The part of Recovery in which a logged service runs. Each member is the  *)
(* state machine of Durability. This module supplies its inputs: the events *)
(* of a virtually synchronous group, a disk, and the watermarks.            *)
(* DurabilityDecisions defines the terms mark, start, holder and covered    *)
(* view.                                                                    *)
(*                                                                          *)
(* Updates are ABCASTs that need not be uniform. All members get them in    *)
(* the same order until a view ends. The flush then retains the updates     *)
(* that some survivor has applied, and may drop or reorder the rest. So an  *)
(* excluded member may have applied and logged updates that the survivors   *)
(* never get, or get in another order. That member may also continue to     *)
(* run.                                                                     *)
(*                                                                          *)
(* A member answers an update once it has logged the update, and the        *)
(* watermark has reached its view. An answer is sent outside the            *)
(* multicasts, and names its view. An update is confirmed when all members  *)
(* of a view have answered it.                                              *)
(*                                                                          *)
(* A version is a sequence of updates. A mark says how far a log or replica *)
(* goes. The watermark, stored outside the logs, is the latest view in      *)
(* which an update may have been acknowledged. A view is covered once the   *)
(* watermark has reached it. A start is one run of the group, from its      *)
(* creation until all its members have failed.                              *)
(*                                                                          *)
(* Part of: Recovery.                                                       *)
(* Needs: GroupService; Abcast, in which even an excluded site keeps to the *)
(* one order, because only a flush changes a final number.                  *)
(* Python: src/vsync/tools/durability/log_writer.py, coverage.py            *)
(****************************************************************************)
EXTENDS Durability

CONSTANT Founders  \* the nodes of the first list

VARIABLES
    group,         \* the nodes whose members are running and in the latest view; no node knows this set
    inbox,         \* for each member, the events that it has yet to handle
    sent,          \* the updates that have been multicast
    data,          \* for each member, the sequence of updates in its memory; such a sequence is called a version
    inherited,     \* for each member, how many updates it had when its view began
    stored,        \* for each member, the sequence of updates in its log
    answers,       \* the answers that members have sent
    known,         \* the watermarks after their last complete raises, which every active node knows
    list,          \* the list of nodes
    relisting,     \* the members that have yet to learn of the last change of the list
    backup         \* a copy of some log, which an operator has made

\* No node sees the following variables. They record what the service has promised, in the terms of Store.
VARIABLES
    history,       \* the confirmed versions, oldest first; each lists its updates
    served,        \* the founders, and the members of the covered views of this era
    holders,       \* the nodes on whose disks the latest confirmed version relies
    forcedFrom,    \* the lowest start number of the last era that an operator has ordered; 0 before the first
    remaining,     \* the versions with which that era may begin; empty once it has begun
    lost,          \* the nodes whose logs were lost or replaced by an older copy, and not yet written again
    rolledBack     \* the nodes in `lost` whose logs are older copies that nobody has recognized as such

ordering == <<group, inbox, sent>>
memory   == <<data, inherited>>
disks    == <<stored, backup, lost, rolledBack>>
cluster  == <<known, list, relisting>>
forcing  == <<forcedFrom, remaining>>
relying  == <<served, holders, forcing>>
promised == <<answers, history, relying>>
vars     == <<members, ordering, memory, disks, cluster, promised>>

Latest         == history[Len(history)]
Prefix(s, k)   == SubSeq(s, 1, k)
IsPrefix(s, t) == Len(s) <= Len(t) /\ s = Prefix(t, Len(s))
Greatest(S)    == CHOOSE x \in UNION {{y \in T : \A z \in T : z <= y} : T \in {S}} : TRUE
Later(v, w)    == IF Before(v, w) THEN w ELSE v
Voters         == list.listed \ (list.learners \cup list.nonVoters)
IsForced       == remaining # {}

(****************************************************************************)
(* The group                                                                *)
(****************************************************************************)

Updates(ids)               == [kind |-> "updates", ids |-> ids]
NewView(view, nodes, late) == [kind |-> "view", view |-> view, nodes |-> nodes, late |-> late]
NewEra(era)                == [kind |-> "era", era |-> era]

ToGroup(event) == [n \in Node |-> IF n \in group THEN Append(inbox[n], event) ELSE inbox[n]]

(* The latest view that has been agreed for member n. It is the last view   *)
(* in the queue of events that n has yet to handle, or else the current     *)
(* view of n.                                                               *)
AgreedView(n) ==
    LET places == {i \in DOMAIN inbox[n] : inbox[n][i].kind = "view"}
        last   == IF places = {} THEN replica[n] ELSE inbox[n][Greatest(places)]
    IN  [view |-> last.view, nodes |-> last.nodes]

(* The sequence of updates that member n will have when it has handled all  *)
(* events in its inbox.                                                     *)
Incoming(n) ==
    LET after[i \in 0..Len(inbox[n])] ==
            IF i = 0 THEN data[n] ELSE after[i - 1] \o (IF inbox[n][i].kind = "updates" THEN inbox[n][i].ids ELSE <<>>)
    IN  after[Len(inbox[n])]

(* The updates that a flush by the surviving members Q may still drop or    *)
(* reorder, because no member in Q has applied them. The result is the end  *)
(* of the inbox of member n, which is its queue of unhandled events.        *)
Unsettled(n, Q) ==
    LET IsOpen(m, k) == k <= Len(inbox[m]) /\ \A i \in (Len(inbox[m]) - k + 1)..Len(inbox[m]) : inbox[m][i].kind = "updates"
        count        == Greatest({k \in 0..Len(inbox[n]) : \A m \in Q : IsOpen(m, k)})
    IN  SubSeq(inbox[n], Len(inbox[n]) - count + 1, Len(inbox[n]))

(* All sequences of different elements of S.                                *)
RECURSIVE Selections(_)
Selections(S) == {<<>>} \cup UNION {{<<x>> \o rest : rest \in Selections(S \ {x})} : x \in S}

(* The members Q flush their view, and get the next one. The others keep    *)
(* their inboxes. An inbox is a member's queue of unhandled events. The     *)
(* flush may drop or reorder the updates that no member in Q has applied.   *)
Flush(Q) ==
    /\ group' = Q /\ UNCHANGED sent
    /\ IF Q = {} THEN UNCHANGED inbox
       ELSE \E last \in {AgreedView(Least(Q))}, open \in {Unsettled(Least(Q), Q)} :
            \E late \in Selections({open[i].ids[1] : i \in DOMAIN open}) :
                LET next   == NewView(last.view + 1, SelectSeq(last.nodes, LAMBDA m : m \in Q), late # <<>>)
                    ending == IF late = <<>> THEN <<next>> ELSE <<Updates(late), next>>
                IN  inbox' = [n \in Node |-> IF n \in Q THEN Prefix(inbox[n], Len(inbox[n]) - Len(open)) \o ending
                                             ELSE inbox[n]]

(* The update u is multicast, and gets its position in the order.           *)
Order(u) ==
    /\ u \notin sent /\ \E n \in group : phase[n] = "serving"
    /\ sent' = sent \cup {u} /\ inbox' = ToGroup(Updates(<<u>>))
    /\ UNCHANGED <<members, group, memory, disks, cluster, promised>>

(* The group continues with only the members Q. The others have crashed, or *)
(* are excluded and may not notice.                                         *)
Shrink(Q) ==
    /\ Q \subseteq group /\ \E n \in group : Q # Elements(AgreedView(n).nodes)
    /\ Flush(Q)
    /\ UNCHANGED <<members, memory, disks, cluster, promised>>

(* Member n multicasts the era of a forced quorum. All members begin the    *)
(* new era when they deliver that message.                                  *)
SendEra(n) ==
    /\ n \in group /\ phase[n] = "serving" /\ inbox[n] = <<>> /\ NeedsEra(replica[n], list)
    /\ inbox' = ToGroup(NewEra(list.era))
    /\ UNCHANGED <<members, group, sent, memory, disks, cluster, promised>>

(* Member n takes its next event. That is an update, a view or an era. Now  *)
(* it has the updates `data'[n]`.                                           *)
Deliver(n) ==
    /\ phase[n] = "serving" /\ inbox[n] # <<>>
    /\ \E event \in {Head(inbox[n])} :
        IF event.kind = "updates"
        THEN Apply(n, Len(event.ids)) /\ Set(data, n, data[n] \o event.ids) /\ UNCHANGED inherited
        ELSE /\ IF event.kind = "view" THEN Install(n, event.view, event.nodes, list) ELSE BeginEra(n, event.era, 0)
             /\ Set(inherited, n, Len(data[n])) /\ UNCHANGED data
    /\ Set(inbox, n, Tail(inbox[n]))
    /\ UNCHANGED <<group, sent, disks, cluster, promised>>

(* Member n learns that the list of nodes has changed.                      *)
LearnList(n) ==
    /\ n \in relisting /\ Relist(n) /\ relisting' = relisting \ {n}
    /\ UNCHANGED <<ordering, memory, disks, known, list, promised>>

(****************************************************************************)
(* Writing, and covering a view                                             *)
(****************************************************************************)

(* Member n begins a write to its log.                                      *)
StartWrite(n) == BeginWrite(n) /\ UNCHANGED <<ordering, memory, disks, cluster, promised>>

(* The write of member n reaches its disk, which then has the updates       *)
(* `stored'[n]`.                                                            *)
FinishWrite(n) ==
    /\ EndWrite(n) /\ Set(stored, n, Prefix(data[n], writing[n].updates))
    /\ lost' = lost \ {n} /\ rolledBack' = rolledBack \ {n}
    /\ UNCHANGED <<ordering, memory, backup, cluster, promised>>

(* The nodes in the view of member n that have logged this view, or a later *)
(* view since the same restart of the group.                                *)
HaveLogged(n) == {m \in NodesIn(replica[n]) : log[m].starts = replica[n].starts /\ log[m].view >= replica[n].view}

(* Member n begins to raise the watermark to its view.                      *)
StartRaise(n) ==
    /\ Raise(n, list, HaveLogged(n))
    /\ UNCHANGED <<ordering, memory, disks, cluster, promised>>

(* True if member n can finish raising the watermark to its view. Its site  *)
(* must not be excluded (see Watermarks), and its node must not be in the   *)
(* course of removal (see NodeRemoval). Member n must also know the         *)
(* cluster's latest list of nodes, because a change of the list reaches a   *)
(* member before the answer to a later raise.                               *)
MayFinishRaise(n) == n \in group /\ n \in list.listed /\ n \notin relisting

(* The sequence of updates with which a forced era begins, if its first     *)
(* member has the updates `version`. The variable `remaining` has the       *)
(* sequences with which the era may begin, and the result is the longest of *)
(* them that is a prefix of `version`. The rest of `version` has yet to be  *)
(* confirmed. If there is no such prefix, the protocol has a bug, and the   *)
(* refinement of Store fails.                                               *)
Origin(version) ==
    LET lengths == {Len(v) : v \in {w \in remaining : IsPrefix(w, version)}}
    IN  IF lengths = {} THEN version ELSE Prefix(version, Greatest(lengths))

(* Records on whose disks the confirmed updates rely, when the watermark    *)
(* reaches a new view. These are the cluster's voters that have had a       *)
(* member in this era. `mark` describes the replica of the member that has  *)
(* raised the watermark, and `version` has the updates with which its view  *)
(* began. If an operator has ordered a new era, the era begins in this      *)
(* step.                                                                    *)
Rely(mark, version) ==
    \E begins \in {IsForced /\ mark.starts >= forcedFrom} :
        /\ served' = (IF begins THEN {} ELSE served) \cup (NodesIn(mark) \cap list.listed)
        /\ holders' = IF served' \cap Voters = {} THEN served' ELSE served' \cap Voters
        /\ IF begins
           THEN /\ forcedFrom' = mark.starts /\ remaining' = {}
                /\ \E v \in {Origin(version)} : history' = history \o [k \in 1..(Len(v) + 1) |-> Prefix(v, k - 1)]
           ELSE UNCHANGED <<forcing, history>>

(* The raise of member n is complete: the watermark is at view              *)
(* `known'.view[2]` of start `known'.view[1]`, so its view is covered. To   *)
(* raise the watermark is to advance it to the member's view, unless it is  *)
(* already further. A start is one run of the service, and a view is        *)
(* covered once the watermark has reached that view. The step also records  *)
(* on whose disks the confirmed updates rely (see Rely).                    *)
FinishRaise(n) ==
    /\ MayFinishRaise(n) /\ Cover(n, list) /\ Rely(replica[n], Prefix(data[n], inherited[n]))
    /\ known' = [known EXCEPT !.view = Later(@, raising[n]), !.starts = Larger(@, raising[n][1])]
    /\ UNCHANGED <<ordering, memory, disks, list, relisting, answers>>

(****************************************************************************)
(* Answering                                                                *)
(****************************************************************************)

(* True if member n may still answer updates under the number of its        *)
(* current view. It must not once it has applied updates from the flush     *)
(* that ends this view. Such answers would count together with those of an  *)
(* excluded member, which may have the updates in another order.            *)
NamesItsView(n) == inbox[n] # <<>> /\ Head(inbox[n]).kind = "view" => ~ Head(inbox[n]).late

AnswerOf(n, k) ==
    [from |-> n, view |-> PositionOf(replica[n]), nodes |-> NodesIn(replica[n]),
     version |-> Prefix(data[n], k), inherited |-> inherited[n]]

(* True if every member of a view has sent a suitable answer in that view.  *)
(* The view is the one named in the answer a, and `all` is the set of       *)
(* answers sent so far. Each answer carries the sequence of updates that    *)
(* its sender has logged, and is suitable if the predicate Has is true of   *)
(* this sequence.                                                           *)
AllAnswered(all, a, Has(_)) == \A m \in a.nodes : \E b \in all : b.from = m /\ b.view = a.view /\ Has(b.version)

(* The sequence of updates that is confirmed once the answer a has been     *)
(* sent. `all` is the set of answers so far. The result has the updates     *)
(* that all members have answered in the view that a names. It has at least *)
(* the updates from earlier views, because all members logged those before  *)
(* the watermark was raised to the view of a.                               *)
Confirmed(all, a) ==
    LET IsCommon(k) == AllAnswered(all, a, LAMBDA version : IsPrefix(Prefix(a.version, k), version))
    IN  Prefix(a.version, Greatest({a.inherited} \cup {k \in (a.inherited + 1)..Len(a.version) : IsCommon(k)}))

(* The new value of `history`, the list of all confirmed sequences of       *)
(* updates, once the sequence `version` is confirmed. Each newly confirmed  *)
(* update adds one entry. If `version` conflicts with what was confirmed    *)
(* before, the protocol has a bug. It is then appended as it is, so that    *)
(* the refinement of Store fails.                                           *)
Extended(version) ==
    CASE IsPrefix(version, Latest) -> history
      [] IsPrefix(Latest, version) -> history \o [k \in 1..(Len(version) - Len(Latest)) |-> Prefix(version, Len(Latest) + k)]
      [] OTHER                     -> Append(history, version)

(* Member n answers its first k updates. The answer says that n has logged  *)
(* these updates, and names the current view of n. The code may also answer *)
(* late, after it has installed the next view, but that needs no step of    *)
(* its own. If the watermark had reached the old view, a late answer is the *)
(* same as installing the next view later. Otherwise the member waits until *)
(* the watermark reaches a newer view, and answers the updates as part of   *)
(* that view's initial state.                                               *)
Answer(n, k) ==
    /\ k \in inherited[n]..Len(data[n]) /\ NamesItsView(n)
    /\ Acknowledge(n, replica[n].starts, replica[n].view, k)
    /\ \E a \in {AnswerOf(n, k)} :
        /\ answers' = answers \cup {a}
        /\ \E version \in {Confirmed(answers', a)} : history' = Extended(version)
    /\ remaining' = {IF history' = history \/ IsPrefix(Latest', v) THEN v ELSE Latest' : v \in remaining}
    /\ UNCHANGED <<ordering, memory, disks, cluster, served, holders, forcedFrom>>
=============================================================================
