------------------------- MODULE SiteViewsWitnesses --------------------------
(****************************************************************************)
(* A site may have persistent state: it stores its views and votes before   *)
(* it sends anything that depends on them. When its host restarts after a   *)
(* crash, that state is a witness: it votes as the site would, and does     *)
(* nothing else. The remaining sites can then decide a view of their own,   *)
(* although they are a minority.                                            *)
(*                                                                          *)
(* A site that stops cleanly gives up its vote in the same way: it ends,    *)
(* and is its own witness, from memory, until the others have a view        *)
(* without it.                                                              *)
(*                                                                          *)
(* Part of: SiteViews.                                                      *)
(* Python: src/vsync/protocols/site_views/witness.py                        *)
(****************************************************************************)
EXTENDS SiteViewsAgreement

(* The stored votes of s. A view that s commits is stored as installed: the *)
(* two are one atomic step.                                                 *)
StoredPromise(s) == promised[s]
StoredVote(s)    == accepted[s]
Stored(s)        == Remembers(s) => net[s][s] = <<>>

(* s leads, and asks the witness q what it has asked the sites. It may do   *)
(* so again and again.                                                      *)
Summon(s, q) ==
    /\ Working(s)
    /\ s \in replies[s]
    /\ q \in (Witnesses \cap Sites(Current(s))) \ replies[s]
    /\ net' = Send(net, s, {q}, <<IF Proposing(s) THEN Propounded(known[s], accepted[s])
                                  ELSE Interrogation(known[s], promised[s])>>)
    /\ UNCHANGED <<crashed, sites, decided, history>>

(* The witness s answers q. It does so as in Inform, Refuse, Respond or     *)
(* Acknowledge. It takes newer views from the packet, but installs nothing. *)
(* What it is asked may come in any order.                                  *)
Testify(s, q) ==
    \E i \in DOMAIN net[q][s] :
        LET packet == net[q][s][i]
            views  == IF News(s, packet) THEN packet.views ELSE known[s]
            old    == Len(packet.views) < Len(views)
            agrees == News(s, packet) \/ (~ old /\ MayAccept(s, packet.ballot))
            vote   == IF agrees /\ packet.type = "proposal" THEN packet.proposal
                      ELSE IF News(s, packet) THEN NoProposal ELSE accepted[s]
            answer == IF old THEN Commitment(views)
                      ELSE IF ~ agrees THEN Refusal(views, promised[s])
                      ELSE IF packet.type = "proposal" THEN Acknowledgement(views, packet.ballot)
                      ELSE Response(views, packet.ballot, vote)
        IN  /\ s \in Witnesses
            /\ known'    = [known EXCEPT ![s] = views]
            /\ promised' = [promised EXCEPT ![s] = IF agrees THEN packet.ballot ELSE @]
            /\ accepted' = [accepted EXCEPT ![s] = vote]
            /\ net' = SendTo(Take(net, q, s, i), s, {q}, answer)
            /\ UNCHANGED <<crashed, wanted, found, replies, decided, history>>
=============================================================================
