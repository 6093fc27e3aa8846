-------------------------------- MODULE Reads --------------------------------
(****************************************************************************)
(* Linearizable reads at a member, without clocks.                          *)
(*                                                                          *)
(* A member reads its replica, and must then rule out two things: that it   *)
(* has read an update which another member still lacks, and that it has     *)
(* been excluded and so missed one. A barrier, which is a multicast that    *)
(* all members answer, rules out both.                                      *)
(*                                                                          *)
(* If the member has applied nothing since its last barrier, only the       *)
(* second is left. A view check suffices for that: a majority of the sites  *)
(* confirms that it has accepted no proposal for a next view.               *)
(*                                                                          *)
(* Here each site has one member, an update is applied and logged in one    *)
(* step, and views only shrink. A joiner begins with a barrier.             *)
(*                                                                          *)
(* Source: Ongaro, Consensus: Bridging Theory and Practice, 2014, section   *)
(* 6.4; Terrace and Freedman, Object Storage on CRAQ, 2009.                 *)
(* Python: src/vsync/tools/data/replicated.py,                              *)
(* src/vsync/node/site/view_checks.py                                       *)
(****************************************************************************)
EXTENDS Integers, FiniteSets

CONSTANT Member

VARIABLES
    members,       \* the latest view that is committed: seen by no site
    view,          \* the view of each site
    accepted,      \* the sites that have accepted a proposal in their views
    applied,       \* how many updates each member has applied
    everywhere,    \* how many of them all members had at its last barrier
    read,          \* its current or last read
    returned       \* the most updates that a call has shown: seen by no site

views == <<members, view, accepted>>
vars  == <<views, applied, everywhere, read, returned>>

(* A read has seen so many updates, and is due to show so many. The sites   *)
(* in confirmed have answered its view check.                               *)
Read(phase, seen, due, sites, confirmed) ==
    [phase |-> phase, seen |-> seen, due |-> due, view |-> sites, confirmed |-> confirmed]

Max(a, b)      == IF a < b THEN b ELSE a
Majority(Q, S) == 2 * Cardinality(Q \cap S) > Cardinality(S)

(****************************************************************************)
(* Decisions                                                                *)
(****************************************************************************)
AllHave(n)           == \A m \in members : applied[m] >= n
IsEverywhere(m)      == read[m].seen <= everywhere[m]
MayConfirm(s, sites) == view[s] = sites /\ s \notin accepted
IsConfirmed(m)       == Majority(read[m].confirmed, read[m].view)

(* Each check has a number, so the answers to earlier ones do not count.    *)
EarlierAnswers(m) == {}

(****************************************************************************)
(* Actions                                                                  *)
(****************************************************************************)
ReadsInit ==
    /\ members = Member /\ view = [m \in Member |-> Member] /\ accepted = {}
    /\ applied = [m \in Member |-> 0] /\ everywhere = applied /\ returned = 0
    /\ read = [m \in Member |-> Read("done", 0, 0, {}, {})]

(* Member m begins a read.                                                  *)
Begin(m) ==
    /\ read' = [read EXCEPT ![m] = Read("waiting", applied[m], returned, view[m], EarlierAnswers(m))]
    /\ UNCHANGED <<views, applied, everywhere, returned>>

Return(m) ==
    /\ read[m].phase = "waiting"
    /\ read' = [read EXCEPT ![m].phase = "done"]
    /\ returned' = Max(returned, read[m].seen)
    /\ UNCHANGED <<views, applied>>

(* Member m returns its read after a barrier.                               *)
Barrier(m) ==
    /\ m \in members /\ AllHave(read[m].seen)
    /\ Return(m) /\ everywhere' = [everywhere EXCEPT ![m] = read[m].seen]

(* Site s confirms the view in which member m reads.                        *)
Confirm(s, m) ==
    /\ MayConfirm(s, read[m].view)
    /\ read' = [read EXCEPT ![m].confirmed = @ \cup {s}]
    /\ UNCHANGED <<views, applied, everywhere, returned>>

(* The read at member m passes its check, and returns.                      *)
PassCheck(m) == IsEverywhere(m) /\ IsConfirmed(m) /\ Return(m) /\ UNCHANGED everywhere

(****************************************************************************)
(* The environment: updates, and the agreement on views                     *)
(****************************************************************************)

(* Member m applies the next update.                                        *)
Apply(m) ==
    /\ applied' = [applied EXCEPT ![m] = @ + 1]
    /\ UNCHANGED <<views, everywhere, read, returned>>

(* The next update is acknowledged to its caller.                           *)
Acknowledge ==
    /\ AllHave(returned + 1) /\ returned' = returned + 1
    /\ UNCHANGED <<views, applied, everywhere, read>>

(* Site s accepts the proposal of a next view.                              *)
Accept(s) ==
    /\ accepted' = accepted \cup {s}
    /\ UNCHANGED <<members, view, applied, everywhere, read, returned>>

(* Member m is excluded from the view.                                      *)
Exclude(m) ==
    /\ Majority({s \in accepted \ {m} : view[s] = members}, members)
    /\ members' = members \ {m}
    /\ UNCHANGED <<view, accepted, applied, everywhere, read, returned>>

(* Site s installs the latest view.                                         *)
Install(s) ==
    /\ view[s] # members
    /\ view' = [view EXCEPT ![s] = members] /\ accepted' = accepted \ {s}
    /\ UNCHANGED <<members, applied, everywhere, read, returned>>

(****************************************************************************)
(* Guarantees                                                               *)
(****************************************************************************)

(* Fresh Read. A read shows each update that was acknowledged, or shown by  *)
(* another read, before it began.                                           *)
FreshReadInv == \A m \in Member : read[m].phase = "done" => read[m].seen >= read[m].due

(* Everywhere. All members have what a call has shown.                      *)
EverywhereInv == AllHave(returned)

(****************************************************************************)
(* The specification                                                        *)
(****************************************************************************)
Reading(m) == Begin(m) \/ Barrier(m) \/ PassCheck(m) \/ \E s \in Member : Confirm(s, m)

Agreeing(s) == Accept(s) \/ Exclude(s) \/ Install(s)

ReadsNext ==
    \/ \E m \in Member : Reading(m)
    \/ Acknowledge \/ \E m \in members : Apply(m) \/ Agreeing(m)

ReadsSpec == ReadsInit /\ [][ReadsNext]_vars

THEOREM ReadsSpec => [](FreshReadInv /\ EverywhereInv)
=============================================================================
