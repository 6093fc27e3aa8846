-------------------------- MODULE MCSystemAllCalls ---------------------------
(****************************************************************************)
(* Every call of an application in the composed system, with the            *)
(* refinement, and with each guarantee of groups as VSProperties and        *)
(* VSGroups write it. The scripts are played as in MCSystemScripted, but h  *)
(* has yet to be created, and process d is on s3, which has yet to join.    *)
(****************************************************************************)
EXTENDS MCSystemScripted

OnThree == OnTwo @@ d :> s3

(* In place of Do: a script names the process that is enrolled, and may     *)
(* send a batch.                                                            *)
CallsDo(x) ==
    CASE x[1] = "enrol" -> Quietly(Enrol(SiteOf[x[2]], x[2], x[4], x[3]))
      [] x[1] = "batch" -> Quietly(Send(SiteOf[x[2][1]], Groups!NextIds(x[2]), x[3], "abcast"))
      [] x[1] = "stop"  -> Quietly(StopKilled(SiteOf[x[2]], x[2]))
      [] OTHER          -> SystemDo(x)

(* Concurrent multicasts of each kind, then one that they have caused, a    *)
(* flush, and a join with the state.                                        *)
Together(kind) == <<Asks(a, kind, g), Dispatches, Asks(b, kind, g), Settle>>
AllKinds ==
    Together("cbcast") \o Together("abcast") \o Together("uniform") \o Together("gbcast") \o
    <<Asks(a, "cbcast", g), Settle, Asks(a, "cbcast", g), Settle, Asks(a, "flush", g), Asks(c, "join", g), Settle,
      Asks(b, "leave", g), Settle>>

(* A group is created, configured and killed. A batch goes to it and to g.  *)
LifeOfGroup ==
    <<Asks(c, "create", h), Settle, <<"enrol", c, h, b>>, Settle, Asks(b, "configure", h), Settle,
      <<"batch", <<b, c>>, {g, h}>>, Settle, Asks(a, "kill", h), Settle, <<"stop", b>>, <<"stop", c>>, Settle>>

(* b fails, then d joins at a new site, and then c fails. d must not bring  *)
(* b back.                                                                  *)
FailsOnce ==
    <<Asks(c, "join", g), Settle, Asks(b, "cbcast", g), Settle, Asks(b, "fail", g), Settle, <<"admit", s3>>, Settle,
      Asks(d, "join", g), Settle, Asks(a, "cbcast", g), Settle, Asks(c, "fail", g), Settle, Asks(a, "cbcast", g), Settle,
      Try(<<"enrol", d, g, b>>), Settle>>

(* An enrolment and the failure of its process end the same epoch, and a    *)
(* member enrols a process that is just joining.                            *)
Races ==
    <<Asks(a, "create", h), Settle, <<"enrol", a, h, b>>, Asks(b, "fail", g), Settle, Asks(c, "join", h), Dispatches,
      <<"enrol", a, h, c>>, Settle>>

(* a fails when its leave of g is announced, and its failure is announced   *)
(* only after that of c. If that leave were a failure, b in g would see     *)
(* another order than d in h.                                               *)
LeaverFails ==
    <<<<"admit", s3>>, Settle, Asks(a, "create", h), <<"enrol", b, g, c>>, Settle, <<"enrol", a, h, c>>, Settle,
      <<"enrol", a, h, d>>, Settle, Asks(a, "leave", g), Run(<<"announce">>), Asks(a, "fail", g), FirstIsSilent,
      Asks(b, "cbcast", g), Dispatches, Asks(c, "fail", g), FirstIsSilent, Asks(d, "cbcast", h), Settle>>

CallScripts == <<AllKinds, LifeOfGroup, FailsOnce, Races, LeaverFails>>

IsOver == played = Len(Scripts[script])

(* No call waits, and no group has a member that has failed.                *)
AllEnded ==
    /\ \A s \in Site : proposed[s] = <<>> /\ joinRequests[s] = {}
    /\ \A p \in Process : waiting[p] = <<>>
    /\ \A s \in Site, x \in Groups!Group : Members(directory[s][x]) \cap failedProcesses = {}

AllCallsNext ==
    IF isBehind THEN Copy /\ UNCHANGED <<done, script, played, taken>>
    ELSE IF IsOver THEN AllEnded = TRUE /\ UNCHANGED scriptedVars
    ELSE UNCHANGED script /\ \E x \in {Scripts[script][played + 1]} : Observed(Play(x))

AllCallsSpec == MCInit /\ ChooseScript(Scripts) /\ taken = 0 /\ [][AllCallsNext]_scriptedVars

(****************************************************************************)
(* The guarantees as written                                                *)
(****************************************************************************)

(* The groups from which a directory has removed p without dropping it, and *)
(* has not told it so.                                                      *)
Leaving(p) ==
    {x \in Groups!Group : \E k \in shown.installed[p]..Len(shown.directories) :
        p \in shown.directories[k].processes \ Members(shown.directories[k].views[x])}

(* Groups logs neither the kind of a message, nor its sender and its        *)
(* causes. Nor does a crash show a leave that is on its way through the     *)
(* multicast layer. The state of the service has all that.                  *)
Completed(p, x) ==
    IF x.entry.event = "crash" THEN [x EXCEPT !.to = Leaving(p)]
    ELSE IF x.entry.event \notin {"multicast", "deliver"} THEN x
    ELSE LET m == CHOOSE y \in shown.sent : y.id = x.entry.message
         IN  [x EXCEPT !.entry.primitive = m.kind, !.entry.sender = {x.entry.message[1]},
                       !.entry.past = IF x.entry.event = "multicast" THEN m.causes ELSE {}]

(* The logs with those fields, as a set: empty until the script is over.    *)
(* The guarantees are closed under prefixes, so that covers the whole run.  *)
FinalLogs ==
    IF IsOver /\ ~ isBehind THEN {[p \in Process |-> [i \in DOMAIN log[p] |-> Completed(p, log[p][i])]]} ELSE {}

Logs(logs, histories) == INSTANCE VSGroups WITH log <- logs, history <- histories

InEachGroup ==
    {[p \in Process |-> Logs(logs, <<>>)!Projected(p, Len(logs[p]), x)] : logs \in FinalLogs, x \in Groups!Group}
InAllGroups == {[p \in Process |-> Logs(logs, <<>>)!Whole(p, Len(logs[p]))] : logs \in FinalLogs}

(* Each group keeps the guarantees about views, and about the views in      *)
(* which its messages are delivered.                                        *)
MembershipInv == \A y \in InEachGroup :
    /\ Seeing(y)!SelfInclusion /\ Seeing(y)!LocalMonotonicity /\ Seeing(y)!InitialViewEvent
    /\ Seeing(y)!RankAgreement /\ Seeing(y)!RankByAge         /\ Seeing(y)!TransitionalSet
    /\ Seeing(y)!PrimaryComponentMembership /\ Seeing(y)!AgreementOnSuccessors
MessagesInv == \A y \in InEachGroup :
    /\ Seeing(y)!SendingViewDelivery /\ Seeing(y)!SameViewDelivery /\ Seeing(y)!VirtualSynchrony
    /\ Seeing(y)!CleanFailure        /\ Seeing(y)!Atomicity        /\ Seeing(y)!SafeIndication

(* Each group keeps the guarantees about order.                             *)
GroupOrderInv == \A y \in InEachGroup :
    /\ Seeing(y)!ReliableFIFO   /\ Seeing(y)!ReliableCausal     /\ Seeing(y)!UniformAgreement
    /\ Seeing(y)!WeakTotalOrder /\ Seeing(y)!ReliableTotalOrder /\ Seeing(y)!GBCASTOrder

(* The guarantees about order and failures also hold across groups.         *)
AcrossGroupsInv == \A y \in InAllGroups, logs \in FinalLogs :
    /\ Seeing(y)!DeliveryIntegrity /\ Seeing(y)!NoDuplication /\ Seeing(y)!SenderIntegrity
    /\ Seeing(y)!FIFO /\ Seeing(y)!Causal /\ Seeing(y)!CausalAcrossPrimitives
    /\ Seeing(y)!ABCASTOrder /\ Seeing(y)!StrongTotalOrder
    /\ Logs(logs, y)!FailureOrder /\ Logs(logs, y)!CleanFailureAcrossGroups
=============================================================================
