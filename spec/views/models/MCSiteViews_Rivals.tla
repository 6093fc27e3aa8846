------------------------- MODULE MCSiteViews_Rivals --------------------------
(****************************************************************************)
(* Three coordinators compete for view 2, so that one that takes over finds *)
(* two different proposals: the later one may be its own vote, or come in a *)
(* response. That takes four wrong suspicions, which are too many to allow  *)
(* in every order. Here they follow from two partitions:                    *)
(*                                                                          *)
(*   - while s1 is cut off, it proposes a view without s2, and s2 takes     *)
(*     over with s3;                                                        *)
(*   - then s2 is cut off instead, at any point, and s1 and s3 take over.   *)
(*                                                                          *)
(* The runs end where a site installs view 2.                               *)
(****************************************************************************)
EXTENDS MCSiteViews

Away == IF spent.faults = 0 THEN s1 ELSE s2

Detect ==
    \/ Suspect(s1, {s2})
    \/ Proposing(s1) /\ Suspect(s2, {s1})
    \/ Away = s2 /\ promised[s3] < 3 /\ Suspect(s3, {s1, s2})
    \/ Leads(s3) /\ Trust(s3, {s1})

RivalsNext ==
    \/ Away = s1 /\ Spend("faults") /\ UNCHANGED vars
    \/ Detect /\ UNCHANGED spent
    \/ \E s \in Site : Coordinate(s) /\ UNCHANGED spent
    \/ \E s, q \in Site \ {Away} : Handle(s, q) /\ UNCHANGED spent

RivalsSpec == Init /\ [][RivalsNext]_mcVars

NoneInstalled == \A s \in Site : Len(known[s]) = 1

(* s receives a response with another proposal than the one that it has     *)
(* found, and Compare holds of their ballots.                               *)
FindsTwo(Compare(_, _)) ==
    \E s, q \in Site :
        /\ net[q][s] # <<>> /\ found[s] # NoProposal
        /\ \E heard \in {net[q][s][1].proposal} :
            /\ heard.view \notin {NoSiteView, found[s].view}
            /\ Compare(heard.ballot, found[s].ballot)
        /\ ReceiveResponse(s, q)

SometimesHearsEarlierStep == ~ FindsTwo(LAMBDA heard, had : heard < had)
SometimesHearsLaterStep   == ~ FindsTwo(LAMBDA heard, had : heard > had)
=============================================================================
