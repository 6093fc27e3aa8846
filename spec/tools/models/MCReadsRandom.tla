---------------------------- MODULE MCReadsRandom ----------------------------
(****************************************************************************)
(* Random runs of Reads. TLC picks among all possible steps, so it would    *)
(* use up all faults before any update is confirmed. A pseudo-random number *)
(* therefore selects the one kind of fault that may come next. In most      *)
(* states the selected fault is impossible, so the service makes progress   *)
(* instead.                                                                 *)
(****************************************************************************)
EXTENDS MCReads

VARIABLE dice      \* a pseudo-random number; with RandomElement, TLC could not reproduce a run to show it

Deck ==
    <<"crash", "blackout", "lose", "damage", "copy", "put back", "shorten", "forget", "force", "quorum", "restore",
      "add", "promote", "remove", "remove down", "crash", "add", "promote", "force">>

AnyFault == Elements(Deck) \ {"crash", "blackout"}

ByDice(name) == Deck[(dice % Len(Deck)) + 1] = name

Throw == dice' = (dice * 75 + 74) % 65537

FaultsAreLeft == left.crash + left.blackout + left.fault > 0 /\ \A n \in group : inbox[n] = <<>>

RandomSpec == ReadingInit /\ dice \in 1..500 /\ [][Throw /\ ReadingNext]_<<all, dice>>
=============================================================================
