----------------------------- MODULE MCGbcastFair -----------------------------
(****************************************************************************)
(* Fairness of Gbcast: one member makes a GBCAST in each epoch, another is  *)
(* asked for a CBCAST, and begins it in the next epoch at the latest.       *)
(****************************************************************************)
EXTENDS MCGbcastLarge

VARIABLE
    asked          \* for each process, the number of epochs, with the one in which it was asked; 0 if nothing waits

fairVars == <<all, asked>>

FairInit == Init /\ asked = [p \in Process |-> 0]

(* p, which makes no GBCASTs, is asked to multicast. That happens once.     *)
Ask(p) ==
    /\ p \notin Talkers
    /\ current[p] > 0 /\ asked[p] = 0 /\ Places(p, "multicast") = {}
    /\ asked' = [asked EXCEPT ![p] = epoch[p] + 1]
    /\ UNCHANGED all

BeginAsked(p) ==
    /\ asked[p] > 0
    /\ MulticastAtOnce(p, 1, {p}) /\ UNCHANGED closure
    /\ lists' = lists \cup {[id |-> <<p, 1>>, to |-> {p}]}
    /\ asked' = [asked EXCEPT ![p] = 0]

FairNext == (Next /\ UNCHANGED asked) \/ Ask(p2) \/ BeginAsked(p2)

FairSpec == FairInit /\ [][FairNext]_fairVars

(* In place of HasBegun.                                                    *)
NothingWaits(p) == asked[p] = 0

(* Turn.  Nobody waits for more than one epoch to multicast, whatever the   *)
(* others do.                                                               *)
TurnInv == \A p \in Process : asked[p] > 0 => epoch[p] <= asked[p]
=============================================================================
