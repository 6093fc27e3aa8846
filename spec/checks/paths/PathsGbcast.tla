----------------------------- MODULE PathsGbcast -----------------------------
(****************************************************************************)
(* Gbcast, over Abcast, CbcastLists and Flush, as `vsync dev paths` follows *)
(* it: see StepsOfFlush.                                                    *)
(*                                                                          *)
(* The steps are those of MCGbcast, no more (StepsProp).                    *)
(* Python: src/vsync_dev/paths/gbcast.py                                    *)
(****************************************************************************)
EXTENDS MCGbcast, StepsOfAbcast

(* In place of Few: a view of three members is large.                       *)
Two == 2

(* In place of Audiences: the code hands over to no more than it must.      *)
ContactsOnly(p) == {Contacts(p)}

PathsInit == Init /\ step = <<"Init">>

PathsReact(p) ==
    \/ StepOfAbcast(p) /\ UNCHANGED closure
    \/ Acknowledging /\ StepOfAcknowledging(p) /\ UNCHANGED <<numbering, closure>>
    \/ Close(p) /\ step' = <<"Close", p>>
    \/ ToClose(p) /\ HandOver(p, Contacts(p)) /\ step' = <<"HandOver", p, Contacts(p)>>
    \/ Settle(p) /\ step' = <<"Settle", p>>
    \/ \E m \in received[p] : DeliverRest(p, m) /\ step' = <<"DeliverRest", p, m.id>>
    \/ End(p) /\ step' = <<"End", p>>
    \/ InstallNext(p) /\ step' = <<"InstallNext", p>>
    \/ \E q \in Process :
        \/ ReceiveClose(p, q) /\ step' = <<"ReceiveClose", p, q>>
        \/ ReceiveSettle(p, q) /\ step' = <<"ReceiveSettle", p, q>>
        \/ ReceiveHandover(p, q) /\ step' = <<"ReceiveHandover", p, q>>
        \/ ReceiveTaken(p, q) /\ step' = <<"ReceiveTaken", p, q>>
        \/ ReceiveAllSettled(p, q) /\ step' = <<"ReceiveAllSettled", p, q>>

(* MCGbcast's MulticastSome, with the list and the kind told.               *)
PathsMulticast(p) ==
    \E n \in NextNumber(p) : \E list \in Lists : \E kind \in Kinds :
        \E to \in {list \cap Members(CurrentView(p))} :
            /\ to # {}
            /\ \/ kind = "gbcast" /\ MulticastAlone(p, n, to)
               \/ kind = "cbcast" /\ MulticastAtOnce(p, n, to) /\ UNCHANGED closure
               \/ kind \in {"abcast", "uniform"} /\ MulticastInOrder(p, n, to, kind) /\ UNCHANGED closure
            /\ lists' = lists \cup {[id |-> <<p, n>>, to |-> to]}
            /\ step' = <<"Multicast", p, to, kind>>

PathsNext ==
    \/ /\ \/ StepOfEnvironment /\ UNCHANGED <<ordering, numbering, closure>>
          \/ \E p \in Process : PathsReact(p)
       /\ UNCHANGED lists
    \/ \E p \in Process : PathsMulticast(p)

PathsSpec == PathsInit /\ [][PathsNext]_<<all, step>>

StepsProp == [][Next]_all
=============================================================================
