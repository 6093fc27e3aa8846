----------------------- MODULE MCGroupServiceManyRuns ------------------------
(****************************************************************************)
(* The steps of MCGroupService, arranged so that a random run is cheap.     *)
(*                                                                          *)
(* TLC computes and checks all steps of a disjunct before it takes one. So  *)
(* one step chooses the next multicast, and another makes it. The formulas  *)
(* about the logs are evaluated once, after a step that ends the run. All   *)
(* but AtEndInv are closed under prefixes, so that covers the whole run.    *)
(****************************************************************************)
EXTENDS MCGroupService

VARIABLES
    chosen,    \* the multicast that is to be made next, in a set; empty before the choice
    ended      \* whether the run has ended

(* In place of MayMulticast and MayAgree: multicasts, deliveries and        *)
(* changes take turns.                                                      *)
MulticastsInTurn == Cardinality(sent) < MaxMulticasts /\ Cardinality(sent) <= TLCGet("level") \div 7 + 1
AgreesInTurn     == Len(directories) < MaxDirectories /\ Len(directories) <= TLCGet("level") \div 10

Chooses ==
    /\ MayMulticast /\ chosen = {}
    /\ \E call \in Calls, kind \in UsedKinds : chosen' = {[from |-> call[1], to |-> call[2], kind |-> kind]}
    /\ UNCHANGED <<vars, log, ended>>

(* The choice is dropped if its sender can no longer multicast.             *)
MakesChosen ==
    \E call \in chosen :
        /\ chosen' = {} /\ UNCHANGED ended
        /\ IF call.from \in directories[installed[call.from]].processes
           THEN Multicast(call.from, call.to, call.kind) /\ Recorded
           ELSE UNCHANGED <<vars, log>>

Takes(action) == action /\ Recorded /\ UNCHANGED <<chosen, ended>>

IsLate == TLCGet("level") >= 80

(* A run ends when it is late. Until then, Waits lets time pass, since the  *)
(* bounds on multicasts and directories grow with the length of the run.    *)
Ends  == IsLate /\ ~ ended /\ ended' = TRUE /\ UNCHANGED <<vars, log, chosen>>
Waits == UNCHANGED <<vars, log, chosen, ended>>

Running == ~ IsLate

ManyRunsNext ==
    \/ Running /\ MayAgree /\ Takes(\E next \in Tried \ {Last} : Agree(next))
    \/ Running /\ MayAgree /\ Takes(\E p \in Suspects : Exclude(p))
    \/ Running /\ Flushing /\ Takes(ReportStable)
    \/ Running /\ Chooses
    \/ Running /\ MakesChosen
    \/ \E p \in Process :
        \/ Running /\ Takes(Advance(p))
        \/ Running /\ Takes(Deliver(p))
        \/ \E x \in Group : Running /\ Takes(Install(p, x) \/ Lapse(p, x) \/ Transfer(p, x))
    \/ Running /\ Waits
    \/ Ends

ManyRunsSpec == BoundedInit /\ chosen = {} /\ ended = FALSE /\ [][ManyRunsNext]_<<vars, log, chosen, ended>>

(* The logs of a run that has ended keep all guarantees.                    *)
GuaranteesInv ==
    ended => MembershipInv /\ MessagesInv /\ OrderInv /\ SafeIndicationInv /\ AcrossGroupsInv /\ StateAtJoinInv /\ AtEndInv
=============================================================================
