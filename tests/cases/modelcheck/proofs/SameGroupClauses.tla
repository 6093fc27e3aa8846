-------------------------- MODULE SameGroupClauses ---------------------------
(* The parts of which the proved guarantees of groups are made say the same *)
(* as their originals. test_groups.py adds them to PRGroups.                *)
EXTENDS MCProveGroups, TheoremsOfGroups

ViewAt(p, x, e) == ViewAfter(p, x, {e})
ToldOf(p) == {<<y[2], y[3]>> : y \in {z \in proved.told : z[1] = p}}
MessageNotes == {m \in DOMAIN fixed.packets : m.kind = "message"}

SameSightings(R, p) ==
    {<<log[p][y[1]].group, log[p][y[1]].entry.view, y[2]>> : y \in Failures(p)} =
    UNION {{<<y[1], ViewAt(p, y[1], y[2]), q>> : q \in {r \in Process : Proved(R)!SeesFail(p, y[1], y[2], r)}} : y \in ToldOf(p)}

SameTurns(R, p) == FailedAfter(p) = {y \in Process \X Process : Proved(R)!SeesInTurn(p, y[1], y[2])}

SameMoves(R, p, x) ==
    {<<m.from, m.to, m.delivered>> : m \in UNION {{n \in Of(h0)!Moves : n.process = p} : h0 \in {InGroupOnly(x)}}} =
    {<<ViewAt(p, x, y[1]), ViewAt(p, x, y[2]), {m.id : m \in {n \in MessageNotes : x \in n.to /\ Proved(R)!DeliversIn(p, x, y[1], n)}}>> :
        y \in {z \in (DOMAIN agreed) \X (DOMAIN agreed) : Proved(R)!Moves(p, x, z[1], z[2]) /\ ViewAt(p, x, z[2]) # NoView}}

SameClausesInv ==
    moves = <<>> => \A R \in {RunSoFar}, p \in Process :
        SameSightings(R, p) /\ SameTurns(R, p) /\ \A x \in Group : SameMoves(R, p, x)

(* The proved formula is about an arbitrary set of processes.               *)
ProvedOrderInv == moves = <<>> => \A R \in {RunSoFar}, S \in SUBSET failed : Proved(R)!FailureOrder(S)
=============================================================================
