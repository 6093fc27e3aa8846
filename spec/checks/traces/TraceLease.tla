----------------------------- MODULE TraceLease ------------------------------
(****************************************************************************)
(* Checks the recorded steps of the leases of one site, and its votes on    *)
(* views.                                                                   *)
(*                                                                          *)
(* Clocks are not compared, so each site is checked by itself, in           *)
(* milliseconds of its own clock. It is site 1 here. A line takes three     *)
(* steps: time passes, the environment provides what the line needs, and    *)
(* the site takes the action. Its promises, grants and lease follow from    *)
(* the actions alone, and must have the recorded values.                    *)
(*                                                                          *)
(* The votes are those that the agreement on views has recorded. A grant    *)
(* counts only if its sender has recorded it, unless that site records no   *)
(* leases. That a site has ended is taken on trust, and witnesses are not   *)
(* checked.                                                                 *)
(*                                                                          *)
(* Python: src/vsync/modelcheck/validation/recorded/lease.py                *)
(****************************************************************************)
EXTENDS Lease, RecordedTraces, TLC

CONSTANT Telling   \* whether each accepted step is printed

VARIABLES
    trace,         \* the number of the trace that is checked
    place,         \* three times the number of accepted lines, and the steps of the next
    line           \* the line that is being checked

Me     == BeforeSites + 1
Nobody == {}
Never  == FALSE

(* A line leaves out the times that are 0.                                  *)
TimeOf(recorded, s) == IF s \in DOMAIN recorded THEN recorded[s] ELSE 0

(* The sites that the next piece of a long trace can do without.            *)
Ended == {s \in Site \ (Latest \cup {Me}) : promises[Me][s] = 0 /\ grants[Me][s] = 0}

(* In place of the definitions of Lease. A promise allows for a drift of 5  *)
(* percent, and for clocks that are read in whole milliseconds. Floating    *)
(* point may round it up by one more.                                       *)
RecordedLease(a)     == line.length
RecordedVoters(k)    == line.voters
RecordedVotersMin(a) == line.votersMin
RecordedPromise(a) ==
    LET least == ((105 * TimeOf(line.lengths, a) + 99) \div 100) + 1
    IN  IF status[a] # "running" THEN 0 ELSE IF TimeOf(line.promises, a) = least + 1 THEN least + 1 ELSE least

Passes ==
    /\ line' = Traces[trace].lines[(place \div 3) + 1]
    /\ IF line'.elapsed = 0 THEN UNCHANGED vars ELSE Tick([s \in Site |-> line'.elapsed])

(* A view is committed, or another site is seen to have ended or to run.    *)
Provides ==
    /\ views' = IF line.action = "Lease!Install" THEN Append(views, line.sites) ELSE views
    /\ status' = CASE line.action = "Lease!Release" -> [status EXCEPT ![line.a] = "witness"]
                   [] line.action = "Lease!Grant"   -> [status EXCEPT ![line.a] = "running"]
                   [] OTHER                         -> status
    /\ net' = {m \in net : m.type = "request"}
    /\ UNCHANGED <<installed, accepted, unwanted, promises, grants, lease, line>>

(* The site proposes or accepts a view. Until its leases have followed it   *)
(* into its present view, it leaves nobody out.                             *)
Votes ==
    IF line.view = 0 THEN line.out = {} /\ UNCHANGED vars
    ELSE /\ line.view = installed[Me] /\ MayAccept(Me, Latest \ line.out)
         /\ accepted' = [accepted EXCEPT ![Me] = @ \cup {Latest \ line.out}]
         /\ UNCHANGED <<views, installed, unwanted, status, promises, grants, lease, net>>

Takes ==
    CASE line.action = "Lease!Install" -> Install(Me)
      [] line.action = "Lease!Request" -> line.view = installed[Me] /\ Request(Me)
      [] line.action = "Lease!Grant"   -> Grant(Me, Packet("request", line.a, line.a, line.view, 1))
      [] line.action = "Lease!ReceiveGrant" ->
            /\ line.sent /\ (line.left > 0 => Packet("request", Me, Me, line.view, line.left) \in net)
            /\ ReceiveGrant(Me, Packet("grant", line.a, line.by, line.view, line.left))
      [] line.action = "Lease!Release" -> IF promises[Me][line.a] = 0 THEN UNCHANGED vars ELSE Release(Me, line.a)
      [] line.action = "Lease!Tick"    -> (\A a \in line.out : MayExclude(Me, a)) /\ UNCHANGED vars
      [] line.action = "vote"          -> Votes

(* The other sites that the packet of this step is for. In Lease, each site *)
(* of the view may take a request, and only the asker a grant.              *)
Addressees ==
    CASE line.action = "Lease!Request" -> views[installed[Me]] \ {Me}
      [] line.action = "Lease!Grant"   -> {m.asker : m \in {x \in net' : x.type = "grant"}} \ {Me}
      [] OTHER                         -> {}

(* Steps from before 0.7.0 have no recipients.                              *)
SendsAsRecorded == "recipients" \in DOMAIN line => [s \in Addressees |-> 1] = line.recipients

Differing ==
    LET Same(f, recorded) == \A s \in Site : f[s] = TimeOf(recorded, s)
    IN  IF line.action = "vote" THEN {}
        ELSE {x[1] : x \in {y \in {<<"promises", Same(promises'[Me], line.promises)>>,
                                   <<"grants",   Same(grants'[Me], line.grants)>>,
                                   <<"recipients", SendsAsRecorded>>,
                                   <<"lease",    lease'[Me] = line.lease>>} : ~ y[2]}}

Acts ==
    /\ Takes /\ UNCHANGED line
    /\ Telling /\ Differing # {} => PrintT(<<"differs", trace, place' \div 3, Differing>>)
    /\ Differing = {}
    /\ Telling => PrintT(<<"passed", trace, place' \div 3>>)
    /\ place' = 3 * Len(Traces[trace].lines) => PrintT(<<"accepted", trace>>)

Position == <<trace, place>>

TraceNext ==
    /\ place < 3 * Len(Traces[trace].lines)
    /\ place' = place + 1 /\ UNCHANGED trace
    /\ CASE place % 3 = 0 -> Passes [] place % 3 = 1 -> Provides [] OTHER -> Acts

TraceInit == trace \in DOMAIN Traces /\ place = 0 /\ line = <<>> /\ LeaseInit({})

TraceSpec == TraceInit /\ [][TraceNext]_<<vars, trace, place, line>>
=============================================================================
