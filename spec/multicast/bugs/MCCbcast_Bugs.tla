---------------------------- MODULE MCCbcast_Bugs ----------------------------
(****************************************************************************)
(* Planted bugs: what goes wrong with Cbcast if one of its decisions is     *)
(* wrong. Each is put in place of a definition by a configuration,          *)
(* MCCbcast_<Bug>, and must be found there.                                 *)
(****************************************************************************)
EXTENDS MCCbcast

(* MCCbcast_IgnoresCauses: a planted bug. A message m should wait for all its *)
(* causes. Here it waits only for the earlier messages of its own sender.     *)
(* `rank` is the sender's rank, and `delivered` counts the delivered messages *)
(* by rank.                                                                   *)
IgnoresCauses(m, rank, delivered) == m.time[rank] = delivered[rank] + 1

(* MCCbcast_IgnoresSender: a planted bug. A message m should wait for all   *)
(* its causes. Here it waits for those from other senders, but may overtake *)
(* earlier messages of its own sender. `rank` is the sender's rank, and     *)
(* `delivered` counts the delivered messages by rank.                       *)
IgnoresSender(m, rank, delivered) ==
    /\ m.time[rank] > delivered[rank]
    /\ \A r \in DOMAIN m.time : r # rank => m.time[r] <= delivered[r]

(* MCCbcast_ForgetsEarly: a planted bug. The member p should consider m     *)
(* stable only when all members have delivered m. Here it is enough that    *)
(* one other member has.                                                    *)
ForgetsEarly(p, m) ==
    /\ m.view = current[p]
    /\ \E q \in Members(views[m.view]) \ {p} :
            heard[p][q][SenderRank(m)] >= m.time[SenderRank(m)]

=============================================================================
