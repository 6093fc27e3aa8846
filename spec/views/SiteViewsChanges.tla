-------------------------- MODULE SiteViewsChanges ---------------------------
(****************************************************************************)
(* How a site comes to want a change: it suspects other sites, or is asked  *)
(* to admit a site or a process. It reports what it wants to its            *)
(* coordinator. Agreement does not depend on any of this: a site may want   *)
(* anything at any time.                                                    *)
(*                                                                          *)
(* Part of: SiteViews.                                                      *)
(* Python: src/vsync/protocols/site_views/agreement.py                      *)
(****************************************************************************)
EXTENDS SiteViewsDefinitions

(* s reports the changes that it wants to its coordinator. It does so in    *)
(* the same step in which either of the two changes: a crash in between     *)
(* would be the same as the loss of the report.                             *)
\* @type: (PROCESS -> (PROCESS -> Seq($sitePacket)), PROCESS, Seq($siteView), Set($change)) => (PROCESS -> (PROCESS -> Seq($sitePacket)));
Reported(sent, s, views, changes) ==
    LET c == Coordinator(Last(views), changes)
    IN  IF changes = {} \/ c = s
        THEN sent
        ELSE SendTo(sent, s, {c}, Report(views, changes))

Want(s, changes) ==
    /\ Working(s)
    /\ changes # {}
    /\ changes \cap wanted[s] = {}
    /\ \A c \in changes : Open(known[s], c)
    /\ wanted' = [wanted EXCEPT ![s] = @ \cup changes]
    /\ net' = Reported(net, s, known[s], wanted[s] \cup changes)
    /\ UNCHANGED <<crashed, known, voting, decided, history>>

(* s suspects Q. Its failure detector may be right or wrong, and names      *)
(* several sites at once if their silences began together.                  *)
Suspect(s, Q) == s \notin Q /\ Want(s, {Fail(t) : t \in Q})

(* s trusts Q again. It withdraws these suspicions, which have not been     *)
(* committed yet.                                                           *)
Trust(s, Q) ==
    /\ Working(s)
    /\ Q # {}
    /\ Q \subseteq Suspected(s)
    /\ \E trusted \in {{Fail(t) : t \in Q}} :
        /\ wanted' = [wanted EXCEPT ![s] = @ \ trusted]
        /\ net' = Reported(net, s, known[s], wanted[s] \ trusted)
    /\ UNCHANGED <<crashed, known, voting, decided, history>>

(* s is asked for the change c. That comes from a site that would join, or  *)
(* from a process of its own that starts, or that leaves or has crashed     *)
(* after it had started.                                                    *)
\* @type: (PROCESS, $change) => Bool;
Ask(s, c) ==
    /\ c.change # "fail"
    /\ c.change = "join" => Earlier(c.who) \subseteq crashed
    /\ Working(s)
    /\ c.change = "stop" => \/ Start(c.who) \in wanted[s]
                            \/ c.who \in Members(Current(s))
    /\ Want(s, {c})

(* The changes that s adopts from those that q wants. The suspicions of q   *)
(* are only a hint for the failure detector of s, which may come to share   *)
(* them (Suspect).                                                          *)
\* @type: (PROCESS, PROCESS, Set($change)) => Set($change);
Adopted(s, q, changes) == {c \in changes : c.change # "fail"}

(* s adopts what q asks for.                                                *)
ReceiveReport(s, q) ==
    \E i \in DOMAIN net[q][s] :
        /\ Arrives(s, q, i, "report")
        /\ wanted' = [wanted EXCEPT ![s] = @ \cup Adopted(s, q, net[q][s][i].wanted)]
        /\ net' = Take(net, q, s, i)
        /\ UNCHANGED <<crashed, known, voting, decided, history>>
=============================================================================
