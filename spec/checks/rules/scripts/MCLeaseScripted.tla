--------------------------- MODULE MCLeaseScripted ---------------------------
(****************************************************************************)
(* Runs of Lease that would violate a guarantee if one guard were weaker.   *)
(* See Scripted.                                                            *)
(****************************************************************************)
EXTENDS Lease, Scripted

Do(x) ==
    CASE x[1] = "Request" -> Request(x[2])
      [] x[1] = "Crash" -> Crash(x[2])
      [] x[1] = "Commit" -> Commit(x[2])
      [] x[1] = "Propose" -> Propose(x[2], x[3])
      [] x[1] = "Accept" -> Accept(x[2], x[3])
      [] x[1] = "Tick" -> Tick([s \in Site |-> 1])
      [] x[1] = "Grant" -> \E m \in net : Grant(x[2], m)
      [] x[1] = "ReceiveGrant" -> \E m \in net : m.by = x[3] /\ ReceiveGrant(x[2], m)

FirstGetsGrantsFor(a) ==
    <<<<"Tick">>, <<"Request", a>>, <<"Grant", 1>>, <<"Grant", 2>>, <<"ReceiveGrant", 1, 1>>,
    <<"ReceiveGrant", 1, 2>>>>
ExcludeFirst(s, t) ==
    <<<<"Propose", s, {2, 3}>>, <<"Accept", t, {2, 3}>>, <<"Commit", {2, 3}>>>>

(* 2 forgets its promise in a crash, and accepts a view without 1.          *)
EndedAccepts ==
    FirstGetsGrantsFor(1) \o <<<<"Crash", 2>>>> \o ExcludeFirst(3, 2)

(* It proposes that view.                                                   *)
EndedProposes ==
    FirstGetsGrantsFor(1) \o <<<<"Crash", 2>>>> \o ExcludeFirst(2, 3)

(* 1 counts grants whose promises were made to 2.                           *)
ForeignGrants ==
    FirstGetsGrantsFor(2) \o ExcludeFirst(2, 3)

(* The correct run, for comparison.                                         *)
WaitsForExpiry ==
    FirstGetsGrantsFor(1) \o <<<<"Tick">>>> \o ExcludeFirst(2, 3)

Scripts ==
    [EndedAccepts |-> EndedAccepts,
     EndedProposes |-> EndedProposes,
     ForeignGrants |-> ForeignGrants,
     WaitsForExpiry |-> WaitsForExpiry]

ScriptedSpec ==
    /\ LeaseInit(Site) /\ ChooseScript(Scripts)
    /\ [][FollowScript(Scripts, Do)]_<<vars, script, played>>

SometimesGrantorEndedInv == ~ (Holds(1) /\ status[2] = "ended")
=============================================================================
