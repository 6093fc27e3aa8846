-------------------------- MODULE MCPrefetchRandom ---------------------------
(****************************************************************************)
(* Prefetch in random runs. Besides the guarantee, it checks the rules on   *)
(* which that rests, and that each step can be taken when it is due.        *)
(* `vsync dev mutants --by-rule` relies on that.                            *)
(****************************************************************************)
EXTENDS MCPrefetch

RECURSIVE Joined(_)
Joined(some) == IF some = <<>> THEN <<>> ELSE Head(some).data \o Joined(Tail(some))
Sent == copy.data \o Joined(pieces)

(* What was sent is a prefix of the state, and the tail is the rest of it.  *)
NoGapInv ==
    /\ Len(Sent) <= Len(state) /\ Sent = SubSeq(state, 1, Len(Sent))
    /\ \A m \in Member : copy # NoCopy /\ kept[m].ticket = ticket =>
        /\ Sent \o kept[m].tail = state
        /\ kept[m].complete = (phase = "joining" \/ \E i \in DOMAIN pieces : pieces[i].last)

(* Nothing is kept beyond the phase that needs it.                          *)
TidyInv ==
    /\ IF phase = "fetching" THEN copy.ticket = ticket ELSE pieces = <<>>
    /\ phase \in {"out", "member"} => copy = NoCopy
    /\ phase # "member" => replica = <<>>
    /\ \A i \in DOMAIN pieces : pieces[i].last => i = Len(pieces) /\ pieces[i].data = <<>>
    /\ \A m \in Member : kept[m].ticket = 0 => kept[m] = Nothing

(* The phases come in order, and only the member that was asked sends.      *)
StepsProp ==
    [][/\ phase' \notin {phase, "out"} =>
            <<phase, phase'>> \in {<<"out", "fetching">>, <<"fetching", "joining">>, <<"joining", "member">>}
       /\ (ticket' # ticket) = (phase = "out" /\ phase' = "fetching")
       /\ Len(pieces') > Len(pieces) => \E m \in Member : kept'[m].ticket = ticket'
       /\ \A m \in Member : kept[m].complete /\ kept'[m].ticket = kept[m].ticket => kept'[m].complete]_vars

AbleInv ==
    /\ pieces # <<>> => ENABLED (Receive /\ Len(pieces') < Len(pieces))
    /\ phase = "fetching" => ENABLED (GiveUp /\ phase' = "joining" /\ copy' = NoCopy)
    /\ \A m \in Member :
        /\ ENABLED (Forget(m) /\ kept'[m] = Nothing)
        /\ kept[m].ticket > 0 /\ ~ kept[m].complete => ENABLED (Send(m, TRUE) /\ kept'[m].complete)
        /\ phase = "joining" /\ (~ kept[m].complete \/ kept[m].ticket = copy.ticket) => ENABLED (Join(m) /\ phase' = "member")
=============================================================================
