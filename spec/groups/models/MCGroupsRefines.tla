--------------------------- MODULE MCGroupsRefines ---------------------------
(****************************************************************************)
(* Groups refines GroupService, except for the order of deliveries, which   *)
(* it leaves to the layer below. GroupServiceMapping has the mapping.       *)
(****************************************************************************)
EXTENDS MCGroups

CONSTANT Suspects  \* the sites that may be excluded while they run

VARIABLES
    shown,         \* the state of GroupService
    isBehind       \* whether it has to catch up

HostedBy(S) == {p \in Process : SiteOf[p] \in S}

Facts ==
    [stopped     |-> failed \cup HostedBy(crashed),
     excluded    |-> HostedBy(excluded),
     epoch       |-> [p \in Process |-> applied[SiteOf[p]]],
     directories |-> {[epoch  |-> applied[s], views |-> directory[s], hosted |-> HostedBy(Members(sites[s])),
                       failed |-> Gone(agreed[applied[s]].changes, NoGroup)] : s \in {s \in Site : Knows(s)}},
     kind        |-> "cbcast",
     states      |-> {}]

AsService == INSTANCE GroupServiceMapping WITH
    facts <- Facts, FirstDirectory <- [processes |-> HostedBy(Range(FirstSites)), views |-> Standing]

RefinesInit == Init /\ shown = AsService!Initially(1) /\ isBehind = FALSE

(* Nothing happens; the model only notes the last events for its check.     *)
Copy == isBehind /\ AsService!CatchUp /\ isBehind' = FALSE /\ UNCHANGED mcVars

(* This step of the groups.                                                 *)
Observed(step) ==
    /\ ~ isBehind
    /\ step
    /\ isBehind' = ~ UNCHANGED <<log, applied, removed, failed>>
    /\ UNCHANGED shown

RefinesNext == Copy \/ Observed(Next \/ \E s \in Suspects \ crashed : Exclude({s}) /\ UNCHANGED done)

RefinesSpec == RefinesInit /\ [][RefinesNext]_<<mcVars, shown, isBehind>>

ServiceProp == AsService!RefinesUnordered

(* The steps of this model are among those of the module.                   *)
WithinSpecProp == [][GroupsNext]_vars
OneSender(s)   == {<<p>> : p \in Local(s)}

FromAandC == FromA \cup FromC

(* A joiner is removed before it has entered its group. TLC is meant to     *)
(* violate this formula, which shows that the model reaches this case.      *)
SometimesLapsedInv == shown.lapsed = {}

(* A process of a running site has a message that another has moved on      *)
(* without. TLC is meant to violate this formula, which shows that the      *)
(* model reaches this case.                                                 *)
SometimesUnkeptInv ==
    \A m \in shown.sent, p \in Process \ HostedBy(crashed) :
        AsService!On(shown)!Base!Has(p, m) => AsService!On(shown)!Base!Kept(m)

(* Planted bug MCGroupsRefines_GoesOnEarly: a site continues from its epoch *)
(* without having delivered what is left of it.                             *)
GoesOnEarly(s) == TRUE

(* Planted bug MCGroupsRefines_SkipsTheSender: a site delivers a message to *)
(* all but its sender.                                                      *)
SkipsTheSender(s, m) ==
    /\ m.kind = "message"
    /\ Handed(s, m)
    /\ UNCHANGED <<agreed, applied, removed, failed, proposed, own>>
    /\ Record(AllLogged("deliver", m.ids, m.to, LAMBDA p, id : p \in Recipients(s, m.to) \ {id[1]}))
=============================================================================
