------------------------ MODULE MCSystemNodeScripted -------------------------
(****************************************************************************)
(* Scripts as in MCSystemScripted, for the leases and the streams on top of *)
(* System.                                                                  *)
(****************************************************************************)
EXTENDS MCSystemScripted, MCSystemNode

(* A step of System, of the leases, or of the streams.                      *)
OfSystem(action)  == action /\ Leased /\ Streamed
OfLeases(action)  == InLeases(action) /\ UNCHANGED <<done, streamVars>>
OfStreams(action) == InStreams(action) /\ UNCHANGED done

NodeDo(x) ==
    CASE x[1] = "tick"    -> OfLeases(Tick)
      [] x[1] = "stops"   -> OfLeases(NodeStops(x[2]))
      [] x[1] = "starts"  -> OfLeases(NodeStarts(x[2]))
      [] x[1] = "suspect" -> OfSystem(Quietly(Below(Suspect(x[2], x[3]))))
      [] x[1] = "forfeit" -> OfSystem(TransferFails(x[2]) /\ UNCHANGED done)
      [] x[1] = "give up" -> OfStreams(GiveUp(x[2]))
      [] OTHER            -> OfSystem(SystemDo(x))

NodeStep(kind, s) ==
    CASE kind = "agree"         -> OfSystem(Ahead(s))
      [] kind = "others agree"  -> s # s1 /\ OfSystem(Ahead(s))
      [] kind = "follow"        -> OfLeases(Follow(s))
      [] kind = "renew"         -> s # s3 /\ OfLeases(Renew(s)) /\ leaseVars' # leaseVars
      [] kind = "a hears"       -> OfSystem(Transferring(<<a, g>>) /\ UNCHANGED done)
      [] kind = "work"          -> \E m \in Groups!Local(s) \X Shared : OfStreams(Work(m))
      [] OTHER                  -> OfSystem(SystemStep(kind, s))

NodeStays == UNCHANGED <<vars, done, leaseVars, streamVars>>

NodeScriptedSpec ==
    MCNodeInit /\ ChooseScript(Scripts) /\ taken = 0 /\ [][ScriptedNext]_<<allVars, script, played, taken>>

(****************************************************************************)
(* Leases. Site s1 asks for them, and the others exclude it without telling *)
(* it.                                                                      *)
(****************************************************************************)

OthersAgree == Run(<<"others agree">>)

(* s1 gets a lease from the grants of s1 and s2.                            *)
Renewal == Run(<<"renew">>)

(* The third site joins, and all promises end.                              *)
ThreeSites == <<<<"tick">>, <<"admit", s3>>, Run(<<"follow", "agree">>), <<"tick">>>>

(* s2 keeps its promise while it runs.                                      *)
VoterWaits ==
    ThreeSites \o <<Renewal, Try(<<"stops", s2>>), <<"suspect", s2, {s1}>>, OthersAgree, <<"tick">>, OthersAgree>>

(* s2 crashes and forgets its promise. Its stored votes count when its node *)
(* has started again, and has waited.                                       *)
WitnessWaits ==
    ThreeSites \o
    <<Renewal, <<"crash", s2>>, <<"stops", s2>>, <<"suspect", s3, {s1, s2}>>, OthersAgree, <<"starts", s2>>,
      OthersAgree, <<"tick">>, OthersAgree>>

(* s2 grants nothing in the old view, although its lease layer has yet to   *)
(* follow it into the new one.                                              *)
NoLateGrant == ThreeSites \o <<<<"suspect", s2, {s1}>>, OthersAgree, Renewal>>

LeaseScripts == <<VoterWaits, WitnessWaits, NoLateGrant>>

(* Promises only delay the view without s1.                                 *)
FirstIsExcluded == s1 \notin Views!Sites(Views!Current(s3))

(****************************************************************************)
(* Streams. All processes are on one site, and a is the only member.        *)
(****************************************************************************)

Streaming == Run(<<"react", "announce", "dispatch", "exchange", "transfer", "work">>)

(* The joiner gets an update with its state, and one after it.              *)
Loads == <<Asks(a, "cbcast", g), Streaming, Asks(c, "join", g), Streaming, Asks(a, "cbcast", g), Streaming>>

(* The stream of the joiner fails.                                          *)
GivesUp == <<Asks(c, "join", g), Settle, <<"give up", <<c, g>>>>, Streaming>>

(* The member leaves without handing over its state, so the joiner begins   *)
(* empty.                                                                   *)
BeginsEmpty ==
    <<Asks(c, "join", g), NoTransfers, Asks(a, "leave", g), NoTransfers, Run(<<"a hears">>), <<"forfeit", <<a, g>>>>,
      Streaming>>

StreamScripts == <<Loads, GivesUp, BeginsEmpty>>

(* Each member has loaded a state and applied all updates, unless its       *)
(* stream has failed.                                                       *)
AllLoaded ==
    \A m \in {x \in Membership : Does(x[1], "leave", g) \notin done} : \E n \in {NumberOf(m)} :
        IF m[1] = c /\ \E i \in DOMAIN Scripts[script] : Scripts[script][i][1] = "give up" THEN phase[n] = "again"
        ELSE phase[n] = "loaded" /\ Range(streamed[n].applied) = {UpdateOf(id) : id \in SentTo(g)}
=============================================================================
