---------------------------- MODULE GroupService -----------------------------
(* Groups, clients and state transfer on top of Service: what an            *)
(* application sees (Birman and Joseph 1987, sections 2.4, 3.1, 3.2 and     *)
(* 3.4).                                                                    *)
(*                                                                          *)
(* The place of a view is taken by a directory: the processes of the        *)
(* system, and a view of every group. All processes go through one sequence *)
(* of directories, and a message is delivered under the directory under     *)
(* which it was multicast. So the guarantees of Service hold across groups, *)
(* and for clients, which multicast to groups that they are not in.         *)
(*                                                                          *)
(* Here a process is excluded from the moment at which it crashes or its    *)
(* site is excluded, and a directory drops it only later. That one does is  *)
(* a matter of progress. Until then, the others still see it as a member.   *)
EXTENDS VSTypes

CONSTANTS Process, Group,
          FirstDirectory
VARIABLES directories, \* the agreed ones, in order
          excluded,    \* the processes that have crashed, or are taken to have
          installed,   \* installed[p]: the number of the directory that p is under
          sent, delivered,   \* as in Service; m.view is the number of a directory
          view,        \* view[p][g]: the view of g that p has installed, or NoView
          lapsed,      \* <<p, g, k>>: directory k lists p in g, but p never entered
          stable,      \* the ids whose senders have learned that they are stable
          states       \* the states that joiners have got
vars == <<directories, excluded, installed, sent, delivered, view, lapsed, stable, states>>

(* Only formulas of Service that mention neither of these two are used.     *)
Base == INSTANCE Service WITH views <- <<>>, Founders <- <<>>

Directory == [processes : SUBSET Process, views : [Group -> [id : Nat, members : Seq(Process)]]]
Listed(g, k) == Members(directories[k].views[g])
In(p, g, k)  == p \in Listed(g, k) /\ <<p, g, k>> \notin lapsed
(* The processes that these groups and processes stand for in directory k.  *)
Resolved(addresses, k) ==
    {p \in directories[k].processes : p \in addresses \/ \E g \in addresses \cap Group : In(p, g, k)}
(* The view of g that p has to have, before it does anything else.          *)
Due(p, g)   == IF In(p, g, installed[p]) THEN directories[installed[p]].views[g] ELSE NoView
UpToDate(p) == \A g \in Group : view[p][g] = Due(p, g)  \* p has installed all views that are due

StableKept == \A m \in sent : m.id \in stable => Base!Kept(m)  \* What is reported as stable is kept.
Guarantees == Base!Guarantees /\ StableKept
-----------------------------------------------------------------------------
Init == /\ directories = <<FirstDirectory>>
        /\ excluded = {} /\ sent = {} /\ lapsed = {} /\ stable = {} /\ states = {}
        /\ installed = [p \in Process |-> 1] /\ delivered = [p \in Process |-> <<>>]
        /\ view = [p \in Process |-> [g \in Group |-> Due(p, g)]]

(* p is excluded: it has crashed, or is thought to have.                    *)
Exclude(p) == /\ excluded' = excluded \cup {p}
              /\ UNCHANGED <<directories, installed, sent, delivered, view, lapsed, stable, states>>

(* A group is created with one member, changes as in Service, or ends for   *)
(* good. Unlike in Service, a process that has left may join again.         *)
Follows(v, w) == \/ w = v
                 \/ w.id = v.id + 1 /\ AgeOrdered(v, w) /\
                        IF v = NoView THEN Len(w.members) = 1
                        ELSE w.members = <<>> \/ Members(v) \cap Members(w) # {}
(* Only excluded processes are dropped, and from all their groups at once.  *)
DropsCleanly(gone, next) == gone \subseteq excluded /\ \A g \in Group : gone \cap Members(next.views[g]) = {}
(* A dropped process joins no group, where it would be seen to fail again.  *)
ListsNoDropped(last, next) == \A g \in Group : Members(next.views[g]) \ Members(last.views[g]) \subseteq next.processes

(* The sites agree on the next directory of groups, which has the views     *)
(* `next.views`.                                                            *)
Agree(next) == LET last == directories[Len(directories)] IN
    /\ directories' = Append(directories, next)
    /\ \A g \in Group : Follows(last.views[g], next.views[g])
    /\ DropsCleanly(last.processes \ next.processes, next) /\ ListsNoDropped(last, next)
    /\ \A d \in Range(directories) : d.processes \cap next.processes \subseteq last.processes
    /\ UNCHANGED <<excluded, installed, sent, delivered, view, lapsed, stable, states>>

(* p moves on to the next directory that has it. This it does not see.      *)
IsNext(p, k) == {j \in (installed[p] + 1)..k : p \in directories[j].processes} = {k}

(* p moves on to directory k.                                               *)
Advance(p) == \E k \in DOMAIN directories :
    /\ installed' = [installed EXCEPT ![p] = k]
    /\ IsNext(p, k) /\ UpToDate(p)
    /\ UNCHANGED <<directories, excluded, sent, delivered, view, lapsed, stable, states>>

(* p installs a view of g, or leaves g. A joiner installs its first view    *)
(* only after a member of the previous view has installed it.               *)
Welcomed(g, k) == \E q \in Listed(g, k) :
    In(q, g, k - 1) /\ (installed[q] > k \/ view[q][g] = directories[k].views[g])

(* p installs the view of g that is due.                                    *)
Install(p, g) ==
    /\ view[p][g] # Due(p, g)
    /\ view[p][g] = NoView /\ Due(p, g).id > 1 => Welcomed(g, installed[p])
    /\ view' = [view EXCEPT ![p][g] = Due(p, g)]
    /\ UNCHANGED <<directories, excluded, installed, sent, delivered, lapsed, stable, states>>

(* The join of p to g lapses. A joiner that directory k removes again,      *)
(* because all older members have failed for example, may never enter. The  *)
(* messages to that group are then resolved again, without it.              *)
Lapse(p, g) == \E k \in (installed[p] + 1)..Len(directories) :
    /\ view[p][g] = NoView /\ {j \in installed[p]..k : ~ In(p, g, j)} = {k}
    /\ lapsed' = lapsed \cup {<<p, g, j>> : j \in installed[p]..(k - 1)}
    /\ UNCHANGED <<directories, excluded, installed, delivered, view, stable, states>>
    /\ sent' = {[m EXCEPT !.to = Resolved(m.addresses, m.view)'] : m \in sent}

(* p multicasts a message to `addresses`. Unlike in Service, a sender       *)
(* delivers its own CBCAST in a later step.                                 *)
Multicast(p, addresses, kind) ==
    /\ UNCHANGED <<directories, excluded, installed, delivered, view, lapsed, stable, states>>
    /\ p \in directories[installed[p]].processes /\ UpToDate(p)
    /\ sent' = sent \cup {[id |-> <<p, Cardinality({m \in sent : m.from = p}) + 1>>, from |-> p,
                           addresses |-> addresses, to |-> Resolved(addresses, installed[p]),
                           kind |-> kind, view |-> installed[p], causes |-> Base!Past(p)]}

(* p delivers a pending message.                                            *)
Deliver(p) == \E m \in Base!Pending(p) :
    /\ delivered' = [delivered EXCEPT ![p] = Append(@, m.id)]
    /\ UpToDate(p)
    /\ UNCHANGED <<directories, excluded, installed, sent, view, lapsed, stable, states>>

(* The sender learns that m is stable: only excluded destinations lack it,  *)
(* and none that the sender still sees as a member of an addressed group.   *)
(* So a client may learn this of a message whose destinations all failed.   *)
(* A joiner that never entered the group counts as lacking m, even if it    *)
(* got m through another group.                                             *)
IsStable(m) ==
    /\ \A q \in m.to \ excluded : Base!Has(q, m)
    /\ \A g \in m.addresses \cap Group : \A q \in Listed(g, m.view) \cap Members(view[m.from][g]) :
            In(q, g, m.view) /\ Base!Has(q, m)

(* m is reported as stable.                                                 *)
ReportStable == \E m \in sent :
    /\ stable' = stable \cup {m.id} /\ IsStable(m)
    /\ UNCHANGED <<directories, excluded, installed, sent, delivered, view, lapsed, states>>

(* A process that has entered g under directory k gets the state of g: the  *)
(* effect of exactly those earlier messages to g that its members have      *)
(* kept, even one that the joiner has delivered under another address.      *)
(* (Their order is that of one member, and is left out.) The state may come *)
(* after later messages, which the joiner applies on top of it, or never.   *)
Updates(g, k) == {m.id : m \in {x \in sent : g \in x.addresses /\ x.view < k /\
                     \E q \in x.to : In(q, g, x.view) /\ Base!Has(q, x) /\ Base!MovedOn(q, x)}}

(* p gets the state of g.                                                   *)
Transfer(p, g) == \E k \in 2..installed[p] :
    /\ view[p][g] # NoView /\ ~ In(p, g, k - 1) /\ \A j \in {k} \cup k..(installed[p] - 1) : In(p, g, j)
    /\ states' = states \cup {[process |-> p, group |-> g, view |-> directories[k].views[g].id,
                               updates |-> Updates(g, k)]}
    /\ UNCHANGED <<directories, excluded, installed, sent, delivered, view, lapsed, stable>>

LocalStep == \/ \E p \in Process : Exclude(p) \/ Advance(p) \/ Deliver(p)
             \/ \E p \in Process, g \in Group : Install(p, g) \/ Lapse(p, g) \/ Transfer(p, g)
             \/ ReportStable
Step == \/ LocalStep
        \/ \E next \in Directory : Agree(next)
        \/ \E p \in Process, to \in SUBSET (Process \cup Group), kind \in Base!Kinds : Multicast(p, to, kind)
Next == Step /\ Guarantees'
Spec == Init /\ [][Next]_vars
=============================================================================
