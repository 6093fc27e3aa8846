------------------------------- MODULE TwoPhase -------------------------------
(****************************************************************************)
(* Two-phase commit. A message may arrive late, twice or never. A node may  *)
(* crash, and then loses all but its disk. two_phase.py implements it.      *)
(****************************************************************************)
CONSTANTS
    Participant,    \* the nodes that vote
    Coordinator     \* the node that counts their votes

VARIABLES
    up,     \* the nodes that are running
    state,  \* of each node, on its disk: "working", "prepared", "committed" or "aborted"
    votes,  \* the participants whose yes the coordinator has in memory
    msgs    \* all messages that were ever sent

Node == Participant \cup {Coordinator}
Msg(type, sender, to) == [type |-> type, sender |-> sender, to |-> to]
ToAll(type) == {Msg(type, Coordinator, p) : p \in Participant}

Init == up = Node /\ state = [n \in Node |-> "working"] /\ votes = {} /\ msgs = {}

(* The coordinator asks for votes, or announces its decision.               *)
Remind ==
    /\ Coordinator \in up
    /\ msgs' = msgs \cup ToAll(IF state[Coordinator] = "working" THEN "prepare" ELSE state[Coordinator])
    /\ UNCHANGED <<up, state, votes>>

(* A node aborts, unless it has voted or decided.                           *)
GiveUp(n) ==
    /\ n \in up
    /\ state[n] = "working"
    /\ state' = [state EXCEPT ![n] = "aborted"]
    /\ UNCHANGED <<up, votes, msgs>>

Vote(m) ==
    /\ m.type = "prepare"
    /\ state' = [state EXCEPT ![m.to] = IF @ = "working" THEN "prepared" ELSE @]
    /\ msgs' = msgs \cup {Msg(IF state[m.to] = "aborted" THEN "no" ELSE "yes", m.to, Coordinator)}
    /\ UNCHANGED <<up, votes>>

Count(m) ==
    /\ m.type \in {"yes", "no"}
    /\ votes' = IF m.type = "yes" THEN votes \cup {m.sender} ELSE votes
    /\ state' = [state EXCEPT ![Coordinator] =
                    IF @ # "working" THEN @
                    ELSE IF m.type = "no" THEN "aborted"
                    ELSE IF votes' = Participant THEN "committed" ELSE @]
    /\ UNCHANGED <<up, msgs>>

Learn(m) ==
    /\ m.type \in {"committed", "aborted"}
    /\ state' = [state EXCEPT ![m.to] = m.type]
    /\ UNCHANGED <<up, votes, msgs>>

Receive(m) == Vote(m) \/ Count(m) \/ Learn(m)

Crash(n) ==
    /\ n \in up
    /\ up' = up \ {n}
    /\ votes' = IF n = Coordinator THEN {} ELSE votes
    /\ UNCHANGED <<state, msgs>>

Restart(n) ==
    /\ n \notin up
    /\ up' = up \cup {n}
    /\ UNCHANGED <<state, votes, msgs>>

Next ==
    \/ Remind
    \/ \E m \in msgs : m.to \in up /\ Receive(m)
    \/ \E n \in Node : GiveUp(n) \/ Crash(n) \/ Restart(n)

(* No node commits while another aborts.                                    *)
Consistent == \A a, b \in Node : ~ (state[a] = "committed" /\ state[b] = "aborted")
===============================================================================
