---------------------------- MODULE WatchedDisks -----------------------------
(* SpaceAlarm, with what test_space_alarm.py can see of its variables.      *)
EXTENDS SpaceAlarm

Init == SpaceAlarmInit(1)

Reports == {<<p, sent[p].full>> : p \in {q \in In : sent[q] # None}}

(* A member measures nothing while it waits for its report.                 *)
Watching == {p \in In : sent[p] = None}

MustReport(p) == IsFull(p) # (p \in raised[p])

(* The code also wants a third of the claim as a lead. At a tie, the few    *)
(* bytes of the deletions decide.                                           *)
FarAhead(q, p) == LET lead == Headroom(q) - Headroom(p) IN lead > Reserve /\ 3 * lead > Claim(q)
MustMakeWay(p) ==
    IsCrowded(p) /\ 2 * Cardinality({q \in Roomier(p) \cap Watching : FarAhead(q, p)}) > Cardinality(Member)

MustCompact(p) ==
    IF p \in raised[p] THEN log[p] + history[p] > data[p] ELSE history[p] > 0 /\ 3 * history[p] > Headroom(p)

(* The members have just measured their disks, and have done what is due.   *)
HaveLooked == (\A p \in Watching : ~ MustReport(p)) /\ UNCHANGED vars

(* They have also had time, and these have asked for a checkpoint.          *)
HaveRested(compacting) ==
    /\ \A p \in Watching : ~ MustReport(p) /\ ~ MustMakeWay(p) /\ (MustCompact(p) => p \in compacting)
    /\ UNCHANGED vars

Next == SpaceAlarmNext \/ HaveLooked \/ \E compacting \in SUBSET Member : HaveRested(compacting)
=============================================================================
