-------------------------- MODULE TraceGbcastSteps ---------------------------
(****************************************************************************)
(* A recorded step of Gbcast or of what it extends, and the variables that  *)
(* it has left otherwise than recorded. TraceSystem uses these too.         *)
(*                                                                          *)
(* Part of: TraceGbcast.                                                    *)
(****************************************************************************)
EXTENDS Gbcast, Recipients

(* InTurn, without trying every order.                                      *)
InTurnByPlace(p) ==
    LET mine  == {m \in Gbcasts(p) : p \in m.to}
        older(m) == {x \in mine : Precedes(Place(p, 0, 0, x), Place(p, 0, 0, m))}
    IN  [i \in 1..Cardinality(mine) |-> CHOOSE m \in mine : Cardinality(older(m)) = i - 1]

(****************************************************************************)
(* The recorded step, by its name and arguments.                            *)
(****************************************************************************)
Ids(messages) == {m.id : m \in messages}

(* A count for each site; those that are not recorded are 0.                *)
Counts(recorded) ==
    [q \in Process |-> IF q \in DOMAIN recorded THEN recorded[q] ELSE 0]

(* q is in the view of p, or in a later one.                                *)
IsThere(p, q) == \E k \in current'[p]..Len(views) : k > 0 /\ q \in Members(views[k])

(* The counts are the same for all such sites.                              *)
SameCounts(p, these, those) ==
    \A x \in {these}, y \in {those} : \A q \in Process : x[q] # y[q] => ~ IsThere(p, q)

(* What has arrived.                                                        *)
Came(e) == net[e.q][e.p][1]

Held(e) == {m \in received[e.p] : m.id = e.m}

FlushStep(e) ==
    CASE e.action = "Flush!Receive" ->
            Receive(e.p, e.q) /\ Ids(Came(e).messages) = e.ids
      [] e.action = "Flush!ReceiveFlush" ->
            ReceiveFlush(e.p, e.q) /\ Came(e).view = e.k /\ Ids(Came(e).messages) = e.ids
      [] e.action = "Flush!ReceiveReady" ->
            ReceiveReady(e.p, e.q) /\ Came(e).view = e.k
      [] e.action = "Flush!Discard" -> Discard(e.p, e.q)
      [] e.action = "Flush!Confirm" -> e.k \in DOMAIN views /\ Confirm(e.p, e.k)
      [] e.action = "Flush!Forward" ->
            /\ e.k \in ToldNext(e.p)
            /\ views[e.k].members = e.members
            /\ Continuing(e.k) = e.continuing
            /\ Forward(e.p)
      [] e.action = "Flush!Crash"   -> Crash(e.p)

CbcastStep(e) ==
    CASE e.action = "CbcastLists!Acknowledge" -> Acknowledge(e.p) /\ UNCHANGED numbering
      [] e.action = "CbcastLists!ReceiveAcknowledgement" ->
            /\ ReceiveAcknowledgement(e.p, e.q) /\ UNCHANGED numbering
            /\ Came(e).view = e.k /\ SameCounts(e.p, Came(e).time, Counts(e.time))
      [] e.action = "CbcastLists!TellStability" ->
            TellStability(e.p, e.q) /\ Recalled(e.p, e.q) = e.ids /\ UNCHANGED numbering
      [] e.action = "CbcastLists!ReceiveStability" ->
            /\ ReceiveStability(e.p, e.q) /\ UNCHANGED numbering
            /\ Came(e).view = e.k /\ Came(e).time = <<e.number, e.ids>>
      [] e.action = "CbcastLists!Forget" -> ForgetNumbers(e.p)

AbcastStep(e) ==
    CASE e.action = "Abcast!MulticastAtOnce" -> MulticastAtOnce(e.p, e.n, e.to)
      [] e.action = "Abcast!MulticastInOrder" ->
            e.kind \in Abcasts /\ MulticastInOrder(e.p, e.n, e.to, e.kind)
      [] e.action = "Abcast!DeliverAtOnce"  -> \E m \in Held(e) : DeliverAtOnce(e.p, m)
      [] e.action = "Abcast!DeliverInOrder" -> \E m \in Held(e) : DeliverInOrder(e.p, m)
      [] e.action = "Abcast!Propose"        -> \E m \in Held(e) : Propose(e.p, m)
      [] e.action = "Abcast!Order"          -> \E m \in Held(e) : Order(e.p, m)
      [] e.action = "Abcast!Note"           -> \E m \in Held(e) : Note(e.p, m)
      [] e.action = "Abcast!Release"        -> \E m \in Held(e) : Release(e.p, m)
      [] e.action = "Abcast!ReceiveProposal" ->
            ReceiveProposal(e.p, e.q) /\ Came(e).view = e.k /\ Came(e).time = <<e.m, e.number>>
      [] e.action = "Abcast!ReceiveOrder" ->
            ReceiveOrder(e.p, e.q) /\ Came(e).time = <<e.m, e.number>>
      [] e.action = "Abcast!ReceiveNoted" ->
            ReceiveNoted(e.p, e.q) /\ Came(e).view = e.k /\ Came(e).time[1] = e.m
      [] e.action = "Abcast!ReceiveRelease" ->
            ReceiveRelease(e.p, e.q) /\ Came(e).view = e.k /\ Came(e).time[1] = e.m

GbcastStep(e) ==
    CASE e.action = "Gbcast!MulticastAlone" -> MulticastAlone(e.p, e.n, e.to)
      [] e.action = "Gbcast!Close"  -> Close(e.p)
      [] e.action = "Gbcast!HandOver" -> HandOver(e.p, e.Q)
      [] e.action = "Gbcast!Settle" -> Settle(e.p)
      [] e.action = "Gbcast!End"    -> End(e.p)
      [] e.action = "Gbcast!InstallNext" -> InstallNext(e.p)
      [] e.action = "Gbcast!DeliverRest" -> \E m \in Held(e) : DeliverRest(e.p, m)
      [] e.action = "Gbcast!ReceiveClose" ->
            /\ ReceiveClose(e.p, e.q)
            /\ Came(e).view = e.k /\ Came(e).time = <<e.e>> /\ Ids(Came(e).messages) = e.ids
      [] e.action = "Gbcast!ReceiveSettle" ->
            ReceiveSettle(e.p, e.q) /\ Came(e).view = e.k /\ Came(e).time = <<e.e>>
      [] e.action = "Gbcast!ReceiveHandover" ->
            /\ ReceiveHandover(e.p, e.q)
            /\ Came(e).view = e.k /\ Came(e).time = <<e.e>> /\ Ids(Came(e).messages) = e.ids
      [] e.action = "Gbcast!ReceiveTaken" ->
            ReceiveTaken(e.p, e.q) /\ Came(e).view = e.k /\ Came(e).time = <<e.e>>
      [] e.action = "Gbcast!ReceiveAllSettled" ->
            ReceiveAllSettled(e.p, e.q) /\ Came(e).view = e.k /\ Came(e).time = <<e.e>>

Step(e) ==
    CASE e.module = "Flush"       -> FlushStep(e)  /\ UNCHANGED <<ordering, numbering, closure>>
      [] e.module = "CbcastLists" -> CbcastStep(e) /\ UNCHANGED closure
      [] e.module = "Abcast"      -> AbcastStep(e) /\ UNCHANGED closure
      [] e.module = "Gbcast"      -> GbcastStep(e)

(****************************************************************************)
(* The variables whose values after the step differ from the recorded ones. *)
(****************************************************************************)

(* What is held, each with its number: a copy that came without does not    *)
(* count.                                                                   *)
Shown(held) ==
    UNION {UNION {{x \in pairs : x[2] > 0 \/ x[1] \notin numbered} :
                    numbered \in {{x[1] : x \in {y \in pairs : y[2] > 0}}}} :
            pairs \in {{<<m.id, m.time.number>> : m \in held}}}

ShownAs(e) ==
    IF "received" \in DOMAIN e.now THEN Shown(received'[e.p]) = e.now.received
    ELSE received'[e.p] = received[e.p] \/ Shown(received'[e.p]) = Shown(received[e.p])

(* The rows of `heard` that are recorded; the others are as they were.      *)
HeardAs(e) ==
    IF "heard" \notin DOMAIN e.now /\ heard'[e.p] = heard[e.p] THEN TRUE
    ELSE \A q \in Process :
            \/ ~ IsThere(e.p, q)
            \/ SameCounts(e.p, heard'[e.p][q],
                          IF "heard" \in DOMAIN e.now /\ q \in DOMAIN e.now.heard
                          THEN Counts(e.now.heard[q]) ELSE heard[e.p][q])

(* What is known of numbers, of the messages that are held.                 *)
OfHeld(e, these, Id(_)) == {x \in these : \E m \in received'[e.p] : m.id = Id(x)}

Differing(e) ==
    LET as(name, after, before) ==
            IF name \in DOMAIN e.now THEN after = e.now[name] ELSE after = before
        held(name, after, before, Id(_)) ==
            \/ as(name, after, before)
            \/ OfHeld(e, after, Id) = OfHeld(e, IF name \in DOMAIN e.now THEN e.now[name] ELSE before, Id)
        idOfProposal(x) == x.id
        idOfNoted(x)    == x[1]
        itself(x)       == x
    IN  {x \in {<<"known",     as("known",     known'[e.p],     known[e.p])>>,
                <<"recipients", SendsAsRecorded(e, e.p, net[e.p], net'[e.p], crashed)>>,
                <<"current",   as("current",   current'[e.p],   current[e.p])>>,
                <<"received",  ShownAs(e)>>,
                <<"flushes",   as("flushes",   flushes'[e.p],   flushes[e.p])>>,
                <<"readies",   as("readies",   readies'[e.p],   readies[e.p])>>,
                <<"time",      SameCounts(e.p, time'[e.p], IF "time" \in DOMAIN e.now THEN Counts(e.now.time)
                                                                                       ELSE time[e.p])>>,
                <<"context",   as("context",   context'[e.p],   context[e.p])>>,
                <<"heard",     HeardAs(e)>>,
                <<"lent",      as("lent",      lent'[e.p],      lent[e.p])>>,
                <<"epoch",     as("epoch",     epoch'[e.p],     epoch[e.p])>>,
                <<"closing",   as("closing",   closing'[e.p],   closing[e.p])>>,
                <<"clock",     as("clock",     clock'[e.p],     clock[e.p])>>,
                <<"proposals", held("proposals", proposals'[e.p], proposals[e.p], idOfProposal)>>,
                <<"noted",     held("noted",     noted'[e.p],     noted[e.p],     idOfNoted)>>,
                <<"released",  held("released",  released'[e.p],  released[e.p],  itself)>>,
                <<"closes",    as("closes",    closes'[e.p],    closes[e.p])>>,
                <<"awaited",   as("awaited",   awaited'[e.p],   awaited[e.p])>>,
                <<"settles",   as("settles",   settles'[e.p],   settles[e.p])>>} : ~ x[2]}
=============================================================================
