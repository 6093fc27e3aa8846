---------------------------- MODULE RecoveryGroup ----------------------------
(****************************************************************************)
(* The part of Recovery in which a logged service runs. Each member is the  *)
(* machine of Durability. This module gives it its inputs: the events of a  *)
(* virtually synchronous group, a disk, and the watermarks.                 *)
(*                                                                          *)
(* Updates are ABCASTs that need not be uniform. All members get them in    *)
(* one order until a view ends. The flush then keeps what some survivor has *)
(* applied, and may drop or reorder the rest. So an excluded member may     *)
(* have applied and logged updates that the survivors never get, or get in  *)
(* another order. It may also go on running.                                *)
(*                                                                          *)
(* A member answers an update once it has logged it in a covered view. An   *)
(* answer travels outside the multicasts, and names its view. What all      *)
(* members of a view have answered is confirmed.                            *)
(*                                                                          *)
(* Part of: Recovery.                                                       *)
(* Needs: GroupService; Abcast, in which even an excluded site keeps to the *)
(* one order, because only a flush changes a final number.                  *)
(* Python: src/vsync/tools/durability/log_writer.py, coverage.py            *)
(****************************************************************************)
EXTENDS Durability

CONSTANT Founders  \* the nodes of the first list

VARIABLES
    group,         \* the nodes whose members run, and are in the latest view: seen by no node
    inbox,         \* for each member, the events that it has yet to take
    sent,          \* the updates that have been multicast
    data,          \* the version in its memory: a sequence of updates
    inherited,     \* how many of those it had when its view began
    stored,        \* the version in its log
    answers,       \* the answers that members have sent
    known,         \* the watermarks whose raises are complete, as a node that acts has them
    list,          \* the list of nodes
    relisting,     \* the members that have yet to learn of its last change
    backup         \* a copy of some log, which an operator has made

\* No node sees these. They say what has been promised, in the terms of Store.
VARIABLES
    history,       \* the confirmed versions, oldest first; each lists its updates
    served,        \* the founders, and the members of the covered views of this era
    holders,       \* the nodes on whose disks the latest version relies
    forcedFrom,    \* the least start of the last era that an operator has ordered; 0 before the first
    remaining,     \* the versions with which that era may begin; none once it has
    lost,          \* the nodes whose logs are lost or put back, and not yet written again
    rolledBack     \* those of them whose logs are older copies, which nothing has exposed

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

(* The last view that is agreed for member n, whether it has installed it   *)
(* or not.                                                                  *)
AgreedView(n) ==
    LET places == {i \in DOMAIN inbox[n] : inbox[n][i].kind = "view"}
        last   == IF places = {} THEN replica[n] ELSE inbox[n][Greatest(places)]
    IN  [view |-> last.view, nodes |-> last.nodes]

(* The version that member n will have when it has taken all its events.    *)
Incoming(n) ==
    LET after[i \in 0..Len(inbox[n])] ==
            IF i = 0 THEN data[n] ELSE after[i - 1] \o (IF inbox[n][i].kind = "updates" THEN inbox[n][i].ids ELSE <<>>)
    IN  after[Len(inbox[n])]

(* The last events of the inbox of n, as far as they are updates that no    *)
(* member in Q has taken.                                                   *)
Unsettled(n, Q) ==
    LET IsOpen(m, k) == k <= Len(inbox[m]) /\ \A i \in (Len(inbox[m]) - k + 1)..Len(inbox[m]) : inbox[m][i].kind = "updates"
        count        == Greatest({k \in 0..Len(inbox[n]) : \A m \in Q : IsOpen(m, k)})
    IN  SubSeq(inbox[n], Len(inbox[n]) - count + 1, Len(inbox[n]))

(* All sequences of different elements of S.                                *)
RECURSIVE Selections(_)
Selections(S) == {<<>>} \cup UNION {{<<x>> \o rest : rest \in Selections(S \ {x})} : x \in S}

(* The members Q flush their view, and get the next one. The others keep    *)
(* their inboxes.                                                           *)
Flush(Q) ==
    /\ group' = Q /\ UNCHANGED sent
    /\ IF Q = {} THEN UNCHANGED inbox
       ELSE \E last \in {AgreedView(Least(Q))}, open \in {Unsettled(Least(Q), Q)} :
            \E late \in Selections({open[i].ids[1] : i \in DOMAIN open}) :
                LET next   == NewView(last.view + 1, SelectSeq(last.nodes, LAMBDA m : m \in Q), late # <<>>)
                    ending == IF late = <<>> THEN <<next>> ELSE <<Updates(late), next>>
                IN  inbox' = [n \in Node |-> IF n \in Q THEN Prefix(inbox[n], Len(inbox[n]) - Len(open)) \o ending
                                             ELSE inbox[n]]

(* The update u is multicast, and gets its place in the order.              *)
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

(* Member n multicasts the era of a forced quorum.                          *)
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

(* The nodes that can tell member n that they have logged its view.         *)
HaveLogged(n) == {m \in NodesIn(replica[n]) : log[m].starts = replica[n].starts /\ log[m].view >= replica[n].view}

(* Member n begins to raise the watermark to its view.                      *)
StartRaise(n) ==
    /\ Raise(n, list, HaveLogged(n))
    /\ UNCHANGED <<ordering, memory, disks, cluster, promised>>

(* A raise completes only at a site that is not excluded (see Watermarks),  *)
(* and not being removed (see NodeRemoval). A new list reaches the member   *)
(* before the answer to a later raise.                                      *)
MayFinishRaise(n) == n \in group /\ n \in list.listed /\ n \notin relisting

(* The remaining version from which this one has grown; its later updates   *)
(* have yet to be confirmed. If there is none, that is a fault of the       *)
(* protocol, and no step of Store.                                          *)
Origin(version) ==
    LET lengths == {Len(v) : v \in {w \in remaining : IsPrefix(w, version)}}
    IN  IF lengths = {} THEN version ELSE Prefix(version, Greatest(lengths))

(* From now on, the latest version relies on the listed voters that have    *)
(* had a member. An era that an operator has ordered begins here.           *)
Rely(mark, version) ==
    \E begins \in {IsForced /\ mark.starts >= forcedFrom} :
        /\ served' = (IF begins THEN {} ELSE served) \cup (NodesIn(mark) \cap list.listed)
        /\ holders' = IF served' \cap Voters = {} THEN served' ELSE served' \cap Voters
        /\ IF begins
           THEN /\ forcedFrom' = mark.starts /\ remaining' = {}
                /\ \E v \in {Origin(version)} : history' = history \o [k \in 1..(Len(v) + 1) |-> Prefix(v, k - 1)]
           ELSE UNCHANGED <<forcing, history>>

(* The raise of member n is complete: the watermark is at view              *)
(* `known'.view[2]` of start `known'.view[1]`, so its view is covered.      *)
FinishRaise(n) ==
    /\ MayFinishRaise(n) /\ Cover(n, list) /\ Rely(replica[n], Prefix(data[n], inherited[n]))
    /\ known' = [known EXCEPT !.view = Later(@, raising[n]), !.starts = Larger(@, raising[n][1])]
    /\ UNCHANGED <<ordering, memory, disks, list, relisting, answers>>

(****************************************************************************)
(* Answering                                                                *)
(****************************************************************************)

(* A member that has taken updates from a flush is at a site that has left  *)
(* the view. Its answers must not name that view: they would count together *)
(* with those of an excluded member, which has another order.               *)
NamesItsView(n) == inbox[n] # <<>> /\ Head(inbox[n]).kind = "view" => ~ Head(inbox[n]).late

AnswerOf(n, k) ==
    [from |-> n, view |-> PositionOf(replica[n]), nodes |-> NodesIn(replica[n]),
     version |-> Prefix(data[n], k), inherited |-> inherited[n]]

(* All members of the view of answer a have sent one in that view for which *)
(* Has is true.                                                             *)
AllAnswered(all, a, Has(_)) == \A m \in a.nodes : \E b \in all : b.from = m /\ b.view = a.view /\ Has(b.version)

(* What the answer a confirms. Its view is covered, so all members have     *)
(* logged at least what they had when it began.                             *)
Confirmed(all, a) ==
    LET IsCommon(k) == AllAnswered(all, a, LAMBDA version : IsPrefix(Prefix(a.version, k), version))
    IN  Prefix(a.version, Greatest({a.inherited} \cup {k \in (a.inherited + 1)..Len(a.version) : IsCommon(k)}))

(* The history after a version is confirmed. The last case is a fault of    *)
(* the protocol, and no step of Store.                                      *)
Extended(version) ==
    CASE IsPrefix(version, Latest) -> history
      [] IsPrefix(Latest, version) -> history \o [k \in 1..(Len(version) - Len(Latest)) |-> Prefix(version, Len(Latest) + k)]
      [] OTHER                     -> Append(history, version)

(* Member n answers its first k updates. The code may send the answer after *)
(* it has installed the next view. If the earlier view was covered, that is *)
(* as if it had installed the next one later. Otherwise it waits until a    *)
(* later view is covered, and so answers updates that it has inherited.     *)
Answer(n, k) ==
    /\ k \in inherited[n]..Len(data[n]) /\ NamesItsView(n)
    /\ Acknowledge(n, replica[n].starts, replica[n].view, k)
    /\ \E a \in {AnswerOf(n, k)} :
        /\ answers' = answers \cup {a}
        /\ \E version \in {Confirmed(answers', a)} : history' = Extended(version)
    /\ remaining' = {IF history' = history \/ IsPrefix(Latest', v) THEN v ELSE Latest' : v \in remaining}
    /\ UNCHANGED <<ordering, memory, disks, cluster, served, holders, forcedFrom>>
=============================================================================
