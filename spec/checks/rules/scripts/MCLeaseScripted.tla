--------------------------- MODULE MCLeaseScripted ---------------------------
(****************************************************************************)
(* Runs of Lease that would violate a guarantee if one guard were weaker.   *)
(* See Scripted.                                                            *)
(****************************************************************************)
EXTENDS Lease, Scripted

FirstLosesVote == {<<1, 2>>}

Do(x) ==
    CASE x[1] = "Request" -> Request(x[2])
      [] x[1] = "Crash" -> Crash(x[2])
      [] x[1] = "Start" -> Start(x[2])
      [] x[1] = "Install" -> Install(x[2])
      [] x[1] = "Defer" -> Defer(x[2], x[3])
      [] x[1] = "Testify" -> Testify(x[2], x[3])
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

(* The witness 2 is the only voter of view 2. It counts its vote of view 1  *)
(* there, although it has promised to keep 1 since.                         *)
WitnessKeepsVote ==
    <<<<"Tick">>, <<"Request", 1>>, <<"Grant", 1>>, <<"Grant", 3>>, <<"ReceiveGrant", 1, 1>>,
    <<"ReceiveGrant", 1, 3>>, <<"Propose", 2, {2}>>, <<"Propose", 1, {1, 2}>>, <<"Accept", 3, {1, 2}>>,
    <<"Commit", {1, 2}>>, <<"Install", 1>>, <<"Propose", 1, {1, 2}>>, <<"Crash", 2>>, <<"Start", 2>>,
    <<"Testify", 2, {1, 2}>>, <<"Commit", {2}>>>>

(* 2 has granted the lease, and excludes 1 all the same.                    *)
GrantorProposes ==
    FirstGetsGrantsFor(1) \o ExcludeFirst(2, 3)

(* It does so as a witness, which has forgotten its promise.                *)
WitnessTestifiesAtOnce ==
    FirstGetsGrantsFor(1) \o <<<<"Crash", 2>>, <<"Start", 2>>, <<"Propose", 3, {2, 3}>>,
    <<"Testify", 2, {2, 3}>>, <<"Commit", {2, 3}>>>>

(* The lease outlasts its view, and the only voter of the next view has not *)
(* granted it.                                                              *)
NextViewExcludes ==
    FirstGetsGrantsFor(1) \o <<<<"Propose", 1, {1, 3}>>, <<"Accept", 3, {1, 3}>>, <<"Commit", {1, 3}>>,
    <<"Install", 3>>, <<"Propose", 3, {3}>>, <<"Commit", {3}>>>>

(* The correct run, for comparison.                                         *)
WaitsForExpiry ==
    FirstGetsGrantsFor(1) \o <<<<"Tick">>>> \o ExcludeFirst(2, 3)

Scripts ==
    [EndedAccepts |-> EndedAccepts,
     EndedProposes |-> EndedProposes,
     ForeignGrants |-> ForeignGrants,
     WitnessKeepsVote |-> WitnessKeepsVote,
     GrantorProposes |-> GrantorProposes,
     WitnessTestifiesAtOnce |-> WitnessTestifiesAtOnce,
     NextViewExcludes |-> NextViewExcludes,
     WaitsForExpiry |-> WaitsForExpiry]

ScriptedSpec ==
    /\ LeaseInit(Site) /\ ChooseScript(Scripts)
    /\ [][FollowScript(Scripts, Do)]_<<vars, script, played>>

SometimesGrantorEndedInv == ~ (Holds(1) /\ status[2] = "ended")
=============================================================================
