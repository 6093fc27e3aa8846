--------------------------- MODULE MCGroupsDirected ---------------------------
(****************************************************************************)
(* Random runs that are steered into cases which those of MCGroupsRandom    *)
(* hardly reach: welcomes and changes that come late.                       *)
(****************************************************************************)
EXTENDS MCGroupsRandom

ACandA == With(<<a, c>>, <<a>>)
AandAB == With(<<a>>, <<a, b>>)

(* This step sends a welcome: only its sender has it yet.                   *)
Welcomes == \E m \in inflight' \ inflight : m.kind = "welcome" /\ m.had = {m.from}

(* Newcomers wait for their welcome, while messages come for them and their *)
(* groups change.                                                           *)
Newcoming(call, p, x, argument) ==
    IF Cardinality(done) < 2 THEN call = "enrol" /\ argument \in {c, d}
    ELSE call \in {"enrol", "multicast", "flush", "configure"}
WelcomesLast == Welcomes => Cardinality(done) = MaxCalls

(* An excluded site multicasts before and after a change of its own.        *)
OfExcluded(call, p, x, argument) == SiteOf[p] \in excluded /\ call \in {"multicast", "configure"}

(* A site joins while a process does.                                       *)
Entering(call, p, x, argument) == call \in {"join", "enrol"} /\ x = g

(* The change of the first call is agreed on late: an addition, after its   *)
(* process has been enrolled and has left, or after the group has got a new *)
(* site; or a leave, after its process has begun to wait for another group. *)
Scripts ==
    {<<<<"join", b, g, "good">>, <<"enrol", c, g, b>>, <<"leave", b, g, 0>>, <<"join", b, h, "good">>>>,
     <<<<"join", b, g, "good">>, <<"enrol", c, g, d>>, <<"configure", c, g, 0>>, <<"configure", c, g, 0>>>>,
     <<<<"leave", c, g, 0>>, <<"enrol", a, g, d>>, <<"enrol", a, h, c>>, <<"enrol", a, g, c>>>>}

(* Or a creation, after the group has been created by another and is gone.  *)
Creations == {<<<<"create", b, h, 0>>, <<"create", a, h, 0>>, <<"leave", a, h, 0>>, <<"create", c, g, 0>>>>}

Is(step, call, p, x, argument) == <<step[1], step[2], step[3]>> = <<call, p, x>> /\ step[4] = argument
Scripted(call, p, x, argument) ==
    \E script \in Scripts :
        /\ Is(script[Cardinality(done) + 1], call, p, x, argument)
        /\ \A y \in done : Is(script[y.n + 1], y.call, y.by, y.group, y.argument[1])

Agrees(s) == Len(proposed'[s]) < Len(proposed[s])
SecondSiteIsLate == Agrees(s2) => Cardinality(done) = MaxCalls /\ directory[s2][h].id = 2
FirstIsLate ==
    IF \E y \in done : y.n = 0 /\ y.call = "join"
    THEN Agrees(s1) => Cardinality(done) = MaxCalls
    ELSE /\ Agrees(s2) => c \in In(s2, h)
         /\ Welcomes => proposed[s2] = <<>> /\ applied[s2] = Len(agreed)

SometimesUnwantedInv == \A s \in Site : \A z \in Range(proposed[s]) : z.change = "leave" => joining[s] = {}
SometimesLostInv == \A m \in inflight : ~ Lost(m)
SometimesBothJoinInv == \A m \in inflight : m.kind = "welcome" => \A s \in m.awaited : s \in informed[s]
=============================================================================
