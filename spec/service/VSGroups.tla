------------------------------- MODULE VSGroups -------------------------------
(****************************************************************************)
(* Many groups: what a process saw in all of them, and the history of each  *)
(* group that is in it.                                                     *)
(*                                                                          *)
(* A process may be in several groups, each with its own views. What it saw *)
(* is one sequence, its log. The formulas of VSProperties about views       *)
(* concern one group, and apply to the projection of the log onto it. Those *)
(* about messages alone (DeliveryIntegrity, NoDuplication, SenderIntegrity, *)
(* FIFO, Causal, ABCASTOrder, StrongTotalOrder) apply to the whole log, so  *)
(* that a causal chain may lead through other groups.                       *)
(*                                                                          *)
(* A multicast has a list of destinations, groups and processes mixed.  If  *)
(* it has none, it is to the group that it names and comes from a member.   *)
(* With a list, it may come from a client, a process that is not a member:  *)
(* it is in no view of that group then, and is left out of its projection.  *)
(*                                                                          *)
(* Source: Birman and Joseph 1987, sections 3.1 and 4 (destination lists).  *)
(* Python: src/vsync/traces/groups.py                                       *)
(****************************************************************************)
EXTENDS VSProperties

VARIABLE
    log            \* what each process saw, in all groups, in its own order

(****************************************************************************)
(* An entry of a log is a record with these fields:                         *)
(*   entry   the event, as in VSProperties; its view is that of its group,  *)
(*           the one installed or left, and counts for such events only     *)
(*   group   the group that the event names, or NoGroup: a message that has *)
(*           a list of destinations names none                              *)
(*   to      for an event about a message: the groups and the processes to  *)
(*           which it is addressed; for a crash, the groups that the        *)
(*           process had asked to leave                                     *)
(*   views   the view of each group in which the process is                 *)
(****************************************************************************)
NoGroup == 0

(* The views of a process after these entries of its log.                   *)
ViewsIn(entries, groups) ==
    IF entries = <<>> THEN [g \in groups |-> NoView] ELSE entries[Len(entries)].views

ViewsSoFar(p, groups) == ViewsIn(log[p], groups)

(* Its views after one more event, which names this group.                  *)
ViewsAfter(views, entry, group) ==
    CASE entry.event = "install" -> [views EXCEPT ![group] = entry.view]
      [] entry.event = "leave"   -> [views EXCEPT ![group] = NoView]
      [] OTHER                   -> views

(* These entries, and one more.                                             *)
Extended(entries, entry, group, to, groups) ==
    Append(entries,
        [entry |-> IF entry.event = "leave"
                   THEN [entry EXCEPT !.view = ViewsIn(entries, groups)[group]] ELSE entry,
         group |-> group,
         to    |-> to,
         views |-> ViewsAfter(ViewsIn(entries, groups), entry, group)])

Logged(p, entry, group, to, groups) == Extended(log[p], entry, group, to, groups)

(* It was addressed to p neither by name nor as a member.  Each group of    *)
(* the list has it then, as something that happened in no view.             *)
Astray(p, x) == p \notin x.to /\ \A g \in x.to \cap DOMAIN x.views : x.views[g] = NoView

(* A list that names only processes has no group to take what goes astray.  *)
(* That such a message is delivered to them alone is therefore part of      *)
(* Delivery Integrity.                                                      *)
Misdelivered(p, x) ==
    x.entry.event = "deliver" /\ x.to # {} /\ x.to \subseteq Process /\ p \notin x.to

(* The entry x of the log of p is part of the history of group g.           *)
Belongs(p, x, g) ==
    CASE x.entry.event \in {"install", "leave", "state"} -> x.group = g
      [] x.entry.event = "crash" -> TRUE
      [] x.entry.event = "multicast" ->
            g \in x.to /\ (x.group # NoGroup \/ x.views[g] # NoView)
      [] x.entry.event \in {"deliver", "safe"} ->
            g \in x.to /\ (x.group # NoGroup \/ x.views[g] # NoView \/ Astray(p, x))

(* An ABCAST that reaches a member of g in another way: it is no event of   *)
(* g, but has a place in the order.                                         *)
Aside(p, x, g) ==
    x.entry.event = "deliver" /\ x.entry.primitive \in Abcasts /\ ~ Belongs(p, x, g)

InGroup(p, x, g) ==
    [x.entry EXCEPT !.view = IF x.entry.event \in {"install", "leave"} THEN @ ELSE x.views[g],
                    !.event = IF Aside(p, x, g) THEN "aside" ELSE @]

(* The history of p in group g, as far as its first n entries.              *)
Projected(p, n, g) ==
    LET concerns(x) == Belongs(p, x, g) \/ Aside(p, x, g)
    IN  CHOOSE h \in {[i \in DOMAIN kept |-> InGroup(p, kept[i], g)] :
                        kept \in {SelectSeq(SubSeq(log[p], 1, n), concerns)}} : TRUE

(* By its i-th entry p installs the first view that it has of a group, or   *)
(* the first since it left that group.                                      *)
Enters(p, i) ==
    /\ log[p][i].entry.event = "install"
    /\ i = 1 \/ log[p][i - 1].views[log[p][i].group] = NoView

(* q has crashed in group g, which it was not leaving, and its last view    *)
(* there was no later than this one.                                        *)
HasCrashedBy(q, g, view) ==
    \E k \in Places(q, "crash") :
        g \notin log[q][k].to /\ log[q][k].views[g] # NoView /\ log[q][k].views[g].id <= view.id

(* p sees the failure of q by its i-th entry: it installs a view without q, *)
(* which has crashed.                                                       *)
Failures(p) ==
    UNION {{<<i, q>> : q \in {r \in Members(before) \ Members(log[p][i].entry.view) :
                                HasCrashedBy(r, log[p][i].group, before)}} :
           <<i, before>> \in {<<j, log[p][j - 1].views[log[p][j].group]>> :
                                j \in {j \in Places(p, "install") : j > 1}}}

(* The failures that p sees one after the other, as pairs of processes:     *)
(* each at the first entry that shows it.  Between the two, p has multicast *)
(* or delivered something: a failing site takes all its processes with it,  *)
(* in no order.                                                             *)
FailedAfter(p) ==
    LET earliest(seen) == {x \in seen : \A y \in seen : x[2] = y[2] => x[1] <= y[1]}
        acts(k) == log[p][k].entry.event \in {"multicast", "deliver"}
        apart(c) == \E k \in (c[1][1] + 1)..(c[2][1] - 1) : acts(k)
    IN  UNION {{<<c[1][2], c[2][2]>> : c \in {d \in f \X f : apart(d)}} :
               f \in {earliest(seen) : seen \in {Failures(p)}}}

(* Failure Order. All processes that see two failures one after the other   *)
(* see them in the same order, in whichever groups: the relation "is seen   *)
(* to fail before" has no cycle. (Birman and Joseph 1987, section 2.4. It   *)
(* is checked as far as `history` goes.)                                    *)
FailureOrder ==
    \A order \in {UNION {FailedAfter(p) : p \in Process}} : WithoutCircle(order)

(* Clean Failure Across Groups. Once a process has seen another fail, in    *)
(* whichever group, it delivers none of its messages, whatever their        *)
(* destinations. (Birman and Joseph 1987, sections 2.2 and 2.4. It is       *)
(* checked as far as `history` goes.)                                       *)
CleanFailureAcrossGroups ==
    \A p \in Process : \A failure \in Failures(p) :
        \A sent \in {{history[failure[2]][k].message : k \in Places(failure[2], "multicast")}} :
            \A j \in Places(p, "deliver") : j > failure[1] => history[p][j].message \notin sent

(* The same for all groups together.                                        *)
Whole(p, n) ==
    [i \in 1..n |-> IF Enters(p, i) THEN [log[p][i].entry EXCEPT !.event = "enter"]
                                     ELSE log[p][i].entry]
=============================================================================
