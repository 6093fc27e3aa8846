---------------------------- MODULE MCReadsRandom ----------------------------
(****************************************************************************)
(* Reads in random runs. TLC takes any step that is possible, so it would   *)
(* spend all faults before anything is confirmed. Dice therefore draw the   *)
(* one fault that may come next, and mostly none.                           *)
(****************************************************************************)
EXTENDS MCReads

VARIABLE dice      \* a pseudo-random number. TLC could not show a run that depends on RandomElement.

Deck ==
    <<"crash", "blackout", "lose", "damage", "copy", "put back", "shorten", "forget", "force", "quorum", "restore",
      "add", "promote", "remove", "remove down", "crash", "add", "promote", "force">>

AnyFault == Elements(Deck) \ {"crash", "blackout"}

ByDice(name) == Deck[(dice % Len(Deck)) + 1] = name

Throw == dice' = (dice * 75 + 74) % 65537

FaultsAreLeft == left.crash + left.blackout + left.fault > 0 /\ \A n \in group : inbox[n] = <<>>

RandomSpec == ReadingInit /\ dice \in 1..500 /\ [][Throw /\ ReadingNext]_<<all, dice>>
=============================================================================
