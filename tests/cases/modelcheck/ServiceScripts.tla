--------------------------- MODULE ServiceScripts ------------------------------
(* Scripts for Service. After each step that the guarantees allow, TLC      *)
(* prints the name of the script, and how many of its steps are left.       *)
EXTENDS Service, TLC

VARIABLES script, played

Three == <<"p", "q", "r">>

Send(p, to, kind) == [step |-> "send", p |-> p, to |-> to, kind |-> kind]
Get(p, sender, n) == [step |-> "get", p |-> p, id |-> <<sender, n>>]
Drop(p)           == [step |-> "drop", p |-> p]

(* The second message of each sender overtakes the first of the other.      *)
Overtaking(kind) ==
    <<Send("p", {"q"}, kind), Send("p", {"p"}, kind), Send("q", {"p"}, kind), Send("q", {"q"}, kind),
      Get("p", "p", 2), Get("q", "q", 2)>>

(* A GBCAST of p follows an effect at q, and precedes its cause at p.       *)
Cut ==
    <<Send("r", {"p"}, "cbcast"), Send("r", {"q"}, "cbcast"), Send("p", {"p", "q"}, "gbcast"),
      Get("q", "r", 2), Get("q", "p", 1), Get("p", "p", 1)>>

Scripts ==
    [abcasts_overtake  |-> Overtaking("abcast"),
     uniforms_overtake |-> Overtaking("uniform"),
     gbcasts_overtake  |-> Overtaking("gbcast"),
     excluded_overtakes |-> <<Drop("p")>> \o Overtaking("uniform"),
     cbcasts_overtake  |-> <<Send("p", {"q"}, "cbcast"), Send("p", {"p"}, "cbcast"), Send("q", {"p"}, "cbcast"),
                             Send("q", {"q"}, "cbcast"), Get("p", "q", 1), Get("q", "p", 1)>>,
     cut_of_excluded   |-> <<Drop("q")>> \o Cut,
     \* The cycle has two ABCASTs, a CBCAST that the second causes, and a GBCAST.
     through_all_kinds |-> <<Send("p", {"p", "r"}, "abcast"), Send("q", {"p"}, "abcast"), Send("q", {"q"}, "cbcast"),
                             Send("r", {"q", "r"}, "gbcast"), Get("p", "p", 1), Get("r", "r", 1)>>]

Begin == Init /\ script \in DOMAIN Scripts /\ played = 0

Play ==
    /\ played < Len(Scripts[script])
    /\ played' = played + 1 /\ UNCHANGED script
    /\ \E e \in {Scripts[script][played']} :
        \/ e.step = "send" /\ Multicast(e.p, e.to, e.kind)
        \/ e.step = "get"  /\ Deliver(e.p) /\ delivered'[e.p] = Append(delivered[e.p], e.id)
        \/ e.step = "drop" /\ Agree /\ excluded' = {e.p}
    /\ Guarantees' = TRUE
    /\ PrintT(<<script, Len(Scripts[script]) - played'>>)
=============================================================================
