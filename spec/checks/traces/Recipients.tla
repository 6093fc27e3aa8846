------------------------------ MODULE Recipients ------------------------------
(****************************************************************************)
(* Compares to whom a recorded step has sent packets with what its action   *)
(* has put into the network. Otherwise a surplus packet would show only if  *)
(* it arrived, and a missing one never.                                     *)
(*                                                                          *)
(* Python: src/vsync/actions.py records them.                               *)
(****************************************************************************)
EXTENDS Naturals, Sequences

(* How many packets p has sent to each other member, between these two      *)
(* states of its channels.                                                  *)
SentBy(p, before, after) ==
    [q \in {r \in DOMAIN before : r # p /\ Len(after[r]) > Len(before[r])} |-> Len(after[q]) - Len(before[q])]

(* The recorded counts, without those of packets that the specification     *)
(* drops at once because they are for crashed members.                      *)
Undropped(recorded, sent, crashed) ==
    [q \in {r \in DOMAIN recorded : r \notin crashed \/ r \in DOMAIN sent} |-> recorded[q]]

(* Steps from before 0.7.0 have no recipients.                              *)
SendsAsRecorded(e, p, before, after, crashed) ==
    "recipients" \in DOMAIN e =>
        \A b \in {before}, a \in {after} : \A sent \in {SentBy(p, b, a)} : sent = Undropped(e.recipients, sent, crashed)
=============================================================================
