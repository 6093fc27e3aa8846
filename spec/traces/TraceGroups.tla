------------------------------ MODULE TraceGroups ------------------------------
(****************************************************************************)
(* Checks recorded protocol events of Groups, many traces in one run: is    *)
(* each recorded step a step of the specification, taken with those         *)
(* arguments, and has it left the variables of its site as recorded?        *)
(*                                                                          *)
(* What the sites agreed on is read from the trace: the site views and the  *)
(* changes between them, each as the first site that applies it records it. *)
(* TraceSiteViews and TraceGbcast check how that agreement was reached.     *)
(* Agree, a step of its own, adds the next element just before it is first  *)
(* applied, and requires that                                               *)
(*   - each change was proposed by some site. GBCASTs of several sites may  *)
(*     end one epoch, and then their changes are in one element;            *)
(*   - before changes, all sites have applied the earlier elements. This is *)
(*     not required if a site view follows, because its flush ends all open *)
(*     epochs, and a flushing site begins nothing;                          *)
(*   - a site view is the successor of the last, with the remaining sites   *)
(*     in their order and before the new ones.                              *)
(* Proposals are never removed here, because a site drops those that have   *)
(* become pointless, and the failure of a process that was neither a member *)
(* nor waiting to be one is not announced.                                  *)
(*                                                                          *)
(* Agree also does what Exclude does, for the sites that the next view of   *)
(* the trace leaves out. That includes those that have crashed, so there is *)
(* no Lose.                                                                 *)
(*                                                                          *)
(* Names and credentials of the groups are read from the trace: NamedHere   *)
(* and AcceptsHere.  A group that is gone is not recorded; in the           *)
(* specification its last view has no members.  What processes see are      *)
(* service events, which other modules check: Unwritten, in place of        *)
(* Record. So it is not known here what an older member has been told when  *)
(* its site welcomes a newcomer: MayWelcomeHere.                            *)
(* In which order a site proposes what it proposes at once is left to it:   *)
(* OneOrder, in place of Orders.                                            *)
(*                                                                          *)
(* A line has `now`, the variables that the step has changed since the      *)
(* previous line of the site; all others must be unchanged.                 *)
(*                                                                          *)
(* Python: src/vsync/engines/recorded/groups.py generates the module        *)
(* RecordedTraces from the traces.                                          *)
(****************************************************************************)
EXTENDS Groups, RecordedTraces, TLC

CONSTANT
    Telling        \* whether to report where each trace stops, and why

VARIABLES
    trace,         \* the number of the trace that is checked
    line,          \* how many of its lines have been checked
    begun          \* how many multicasts of each process have begun

(* Each trace has its own initial sites: TraceInit.                         *)
NoSites == <<>>

(* Sites are 1, 2, 3, ...; process 4 of site 3 is 3004; groups come after   *)
(* those. (TLC evaluates the replacement of a constant again at each use,   *)
(* so it is only the name of another definition.)                           *)
FirstGroup     == 1000000
RecordedLocals == DOMAIN SiteOfRecorded
RecordedGroups == [i \in 1..GroupsRecorded |-> FirstGroup + i]
RecordedAt     == [s \in RecordedProcesses |-> {p \in RecordedLocals : SiteOfRecorded[p] = s}]
ProcessHere    == RecordedLocals
GroupListHere  == RecordedGroups
SiteOfHere     == SiteOfRecorded
LocalHere(s)   == RecordedAt[s]
NoCredentials  == [g \in {} |-> {}]

NamedHere(g) ==
    IF g - FirstGroup \in DOMAIN Traces[trace].names THEN Traces[trace].names[g - FirstGroup] ELSE g
AcceptsHere(request) ==
    request.credentials = Traces[trace].credentials[request.group - FirstGroup]

Unwritten(entries) == UNCHANGED <<waiting, log, history>>

MayWelcomeHere(s) ==
    {x \in unwelcomed[s] : \E q \in Local(s) \ failed :
        q \in Members(directory[s][x[1]]) /\ <<x[1], q>> \notin unwelcomed[s]}
OneOrder(S) == {CHOOSE list \in [1..Cardinality(S) -> S] : Range(list) = S}

(****************************************************************************)
(* Who remains                                                              *)
(****************************************************************************)

(* The sites that are in the next site view after the i-th element; all, if *)
(* there is none.  A view that is overtaken does not count: when one view   *)
(* follows upon another, then those matter who are in both, for it may be   *)
(* that only the last of them was completed.                                *)
LaterViews(i) ==
    {j \in DOMAIN Traces[trace].agreed : j > i /\ Traces[trace].agreed[j].view # NoView}
ViewFollows(i) == LaterViews(i) # {}
NextViews(i) ==
    {j \in LaterViews(i) :
        \A k \in LaterViews(i) : k < j => \A n \in k..j : n \in LaterViews(i)}
NextMembers(i) ==
    IF ~ ViewFollows(i) THEN Site
    ELSE {s \in Site : \A j \in NextViews(i) : s \in Members(Traces[trace].agreed[j].view)}

(* Of the calls of p, only a join is seen to be in flight: what has been    *)
(* proposed is never taken away here.                                       *)
HasEndedHere(s, p) == \A j \in joining[s] : j.request.process # p

(****************************************************************************)
(* What the sites agree on next                                             *)
(****************************************************************************)
Proposed(c) ==
    \E s \in Site : \E x \in Range(proposed[s]) :
        x.change = c.change /\ x.group = c.group /\ x.process = c.process

MayAgreeOnChanges(changes) ==
    /\ \A c \in Range(changes) : Proposed(c)
    /\ ~ ViewFollows(Len(agreed)) =>
        \A s \in Members(LastSites) \ crashed : applied[s] = Len(agreed)

MayAgreeOnView(view) ==
    \E last \in {LastSites} :
        \E stay \in {Without(last.members, Members(last) \ Members(view))} :
            /\ view.id = last.id + 1
            /\ Len(view.members) >= Len(stay)
            /\ SubSeq(view.members, 1, Len(stay)) = stay
            /\ \A i \in DOMAIN agreed :
                (Members(view) \ Range(stay)) \cap Members(agreed[i].view) = {}

Agree ==
    \E next \in {Traces[trace].agreed[Len(agreed) + 1]} :
        /\ IF next.view = NoView THEN MayAgreeOnChanges(next.changes) ELSE MayAgreeOnView(next.view)
        /\ agreed' = Append(agreed, next)
        /\ excluded' = excluded \cup (Members(LastSites) \ NextMembers(Len(agreed)))
        /\ Unseen
        /\ UNCHANGED <<applied, crashed, failed, proposed, inflight, own>>

(****************************************************************************)
(* The recorded step, by its name and arguments.                            *)
(****************************************************************************)

(* The groups that there are, each with its view.                           *)
Listed(known) == {<<g, known[g]>> : g \in {x \in Group : known[x].members # <<>>}}

OfKind(e, kind) == {m \in inflight : m.kind = kind /\ e.s \in m.awaited}

(* An initial site starts in the first view.                                *)
Found(s, view) ==
    /\ applied[s] = 1 /\ sites[s] = view
    /\ UNCHANGED vars

(* s crashes before any site has applied a view that has it.               *)
CrashEarly(s) ==
    /\ applied[s] = 0 /\ NextElement(s) = {}
    /\ crashed' = crashed \cup {s}
    /\ Unseen
    /\ UNCHANGED <<agreed, applied, excluded, failed, proposed, inflight, own>>

(* A process fails whose site is in no view yet: it is in no group, and     *)
(* nobody has to be told.  (The specification has no such processes.)       *)
FailsEarly(s, p) ==
    /\ applied[s] = 0 /\ s \notin crashed
    /\ p \in Local(s) \ failed
    /\ failed' = failed \cup {p}
    /\ Unseen
    /\ UNCHANGED <<agreed, applied, removed, proposed, inflight, own>>

RequestStep(e) ==
    CASE e.action = "Groups!AskToJoin" -> AskToJoin(e.s, e.p, e.g, e.credentials)
      [] e.action = "Groups!AskAgain"  -> AskAgain(e.s, e.p, e.g)
      [] e.action = "Groups!ReceiveRequest" ->
            \E m \in OfKind(e, "request") :
                m.request = {Request(e.p, e.g, e.credentials)} /\ ReceiveRequest(e.s, m)
      [] e.action = "Groups!Verify" -> Verify(e.s, e.p, e.g)

(* How many of these multicasts are of p.                                   *)
Of(ids, p) == Cardinality({i \in DOMAIN ids : ids[i][1] = p})

(* Each of them is the next of its process.                                 *)
Following(ids) ==
    \A i \in DOMAIN ids : ids[i][2] = begun[ids[i][1]] + Of(SubSeq(ids, 1, i), ids[i][1])

ProcessStep(e) ==
    CASE e.action = "Groups!Create" -> Create(e.s, e.p, e.g)
      [] e.action = "Groups!Enrol"  -> Enrol(e.s, e.p, e.q, e.g)
      [] e.action = "Groups!Leave"  -> Leave(e.s, e.p, e.g)
      [] e.action = "Groups!Configure"    -> Configure(e.s, e.p, e.g)
      [] e.action = "Groups!ProcessFails" -> ProcessFails(e.s, e.p) \/ FailsEarly(e.s, e.p)
      [] e.action = "Groups!AskToKill"    -> AskToKill(e.s, e.p, e.g, e.credentials)
      [] e.action = "Groups!Kill" ->
            \E m \in OfKind(e, "kill") : m.to = {e.g} /\ Kill(e.s, m)
      [] e.action = "Groups!Multicast" ->
            Following(e.ids) /\ Multicast(e.s, e.ids, e.to)
      [] e.action = "Groups!ReturnFlush" -> ReturnFlush(e.s, e.p, e.n)
      [] e.action = "Groups!Deliver" ->
            \E m \in OfKind(e, "message") : m.ids = e.ids /\ Deliver(e.s, m)

DirectoryStep(e) ==
    CASE e.action = "Found" -> Found(e.s, e.view)
      [] e.action = "Groups!ApplyChanges"  -> ApplyChanges(e.s, e.changes)
      [] e.action = "Groups!ApplySites"    -> ApplySites(e.s, e.view)
      [] e.action = "Groups!TellDirectory" -> TellDirectory(e.s)
      [] e.action = "Groups!Welcome" -> Welcome(e.s, e.newcomers)
      [] e.action = "Groups!ReceiveWelcome" ->
            \E m \in OfKind(e, "welcome") : m.members = e.newcomers /\ ReceiveWelcome(e.s, m)
      [] e.action = "Groups!Inform" ->
            \E m \in OfKind(e, "directory") : Listed(m.known) = e.groups /\ Inform(e.s, m.known)
      [] e.action = "Crash" -> Crash(e.s) \/ CrashEarly(e.s)

Step(e) ==
    CASE e.family = "agree"     -> Agree
      [] e.family = "request"   -> RequestStep(e)
      [] e.family = "process"   -> ProcessStep(e)
      [] e.family = "directory" -> DirectoryStep(e)

Counted(e) ==
    begun' = IF e.action = "Groups!Multicast" THEN [p \in Process |-> begun[p] + Of(e.ids, p)] ELSE begun

TraceInit ==
    /\ trace \in DOMAIN Traces
    /\ line = 0
    /\ begun = [p \in Process |-> 0]
    /\ agreed = <<SiteView(View(1, Traces[trace].founders))>>
    /\ \E founders \in {Traces[trace].founders} :
        /\ applied   = [s \in Site |-> IF s \in Range(founders) THEN 1 ELSE 0]
        /\ sites     = [s \in Site |-> IF s \in Range(founders) THEN View(1, founders) ELSE NoView]
        /\ informed  = [s \in Site |-> IF s \in Range(founders) THEN Range(founders) ELSE {}]
    /\ crashed   = {}
    /\ excluded  = {}
    /\ failed    = {}
    /\ directory = [s \in Site |-> EmptyDirectory]
    /\ unwelcomed = [s \in Site |-> {}]
    /\ waiting   = [p \in Process |-> <<>>]
    /\ joining   = [s \in Site |-> {}]
    /\ asked     = [s \in Site |-> {}]
    /\ proposed  = [s \in Site |-> <<>>]
    /\ inflight  = {}
    /\ log       = [p \in Process |-> <<>>]
    /\ history   = [p \in Process |-> <<>>]

(****************************************************************************)
(* The variables whose values after the step differ from the recorded ones. *)
(****************************************************************************)
Differing(e) ==
    LET as(name, after, before) ==
            IF name \in DOMAIN e.now THEN after = e.now[name] ELSE after = before
    IN  IF e.action \in {"Crash", "Agree"} THEN {}
        ELSE {x \in {<<"sites",     as("sites",    sites'[e.s],    sites[e.s])>>,
                     <<"directory", as("directory", Listed(directory'[e.s]), Listed(directory[e.s]))>>,
                     <<"unwelcomed", as("unwelcomed", unwelcomed'[e.s], unwelcomed[e.s])>>,
                     <<"informed",  as("informed", informed'[e.s], informed[e.s])>>,
                     <<"joining",   as("joining",  joining'[e.s],  joining[e.s])>>,
                     <<"asked",     as("asked",    asked'[e.s],    asked[e.s])>>} : ~ x[2]}

CheckLine ==
    /\ line < Len(Traces[trace].lines)
    /\ \E e \in {Traces[trace].lines[line + 1]} :
        /\ Step(e)
        /\ Counted(e)
        /\ \E wrong \in {Differing(e)} :
            \/ /\ wrong = {}
               /\ line' = line + 1
               /\ Telling => PrintT(<<"passed", trace, line'>>)
            \/ /\ wrong # {}
               /\ Telling
               /\ PrintT(<<"differs", trace, line + 1, {x[1] : x \in wrong}>>)
               /\ FALSE
    /\ UNCHANGED trace

Accept ==
    /\ line = Len(Traces[trace].lines)
    /\ PrintT(<<"accepted", trace>>)
    /\ line' = line + 1
    /\ UNCHANGED <<trace, begun, vars>>

TraceSpec == TraceInit /\ [][CheckLine \/ Accept]_<<trace, line, begun, vars>>
=============================================================================
