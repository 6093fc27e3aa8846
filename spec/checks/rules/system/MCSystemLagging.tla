--------------------------- MODULE MCSystemLagging ---------------------------
(****************************************************************************)
(* Runs of System in which a transfer lags behind its site. The only member *)
(* a is on site s1. The joiners b, c and d are on s2, and wait for the      *)
(* state in that order. Then s1 crashes, or is excluded although it runs.   *)
(****************************************************************************)
EXTENDS MCSystemScripted

AwayFromDonor == [p \in Process |-> IF p = a THEN s1 ELSE s2]

LaggingDo(x) ==
    IF x[1] = "suspect" THEN Quietly(Below(Suspect(s2, {x[2]}))) ELSE SystemDo(x)

(* These kinds of step are those of one process's transfer. The other       *)
(* transfers lag meanwhile.                                                 *)
Mover == "transfer of a" :> a @@ "transfer of b" :> b @@ "transfer of c" :> c

LaggingStep(kind, s) ==
    IF kind \in DOMAIN Mover
    THEN s = SiteOf[Mover[kind]] /\ Transferring(<<Mover[kind], g>>) /\ UNCHANGED done
    ELSE SystemStep(kind, s)

(* The state has an update, and no transfer has begun.                      *)
ThreeWait ==
    <<Asks(a, "cbcast", g), Settle,
      Asks(b, "join", g), NoTransfers, Asks(c, "join", g), NoTransfers, Asks(d, "join", g), NoTransfers>>

Excluded == <<<<"suspect", s1>>, NoTransfers>>
Crashes  == <<<<"crash", s1>>>> \o Excluded

(* The donor leaves, and b hears that. Then b leaves or fails, so the site  *)
(* of a serves c, before it is lost. If b could hear of that loss before    *)
(* its own end, it would start a new state, and give it to d.               *)
OldestGoes(how, loss) ==
    ThreeWait
    \o <<Asks(a, "leave", g), NoTransfers, Run(<<"transfer of b">>),
         Asks(b, how, g), NoTransfers, Run(<<"transfer of a", "transfer of c">>)>>
    \o loss
    \o <<Run(<<"transfer of b">>), Settle>>

(* The donor has served nobody, so b rightly starts a new state. The        *)
(* excluded donor still has the old one, in the views that it shares with   *)
(* the joiners.                                                             *)
StateIsLost == ThreeWait \o <<Run(<<"transfer of a">>)>> \o Excluded \o <<Settle>>

LaggingScripts == <<OldestGoes("leave", Crashes), OldestGoes("fail", Excluded), StateIsLost>>

(* TLC follows one order of the packets between the three sites, and each   *)
(* order of the steps of a transfer. All orders of both would take minutes. *)
ByTransfers == <<script, played, taken, transferVars>>

(* In the end, the two youngest joiners have a state.                       *)
YoungestAreServed == complete[<<c, g>>] /\ complete[<<d, g>>]

(* One process has started a new state, while a running one has the old.    *)
SometimesOldAndNewInv ==
    \A m, n \in Membership : StatesOf(m) # {} /\ StatesOf(n) # {} => origin[m] = origin[n]
=============================================================================
