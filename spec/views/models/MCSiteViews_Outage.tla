------------------------- MODULE MCSiteViews_Outage --------------------------
(****************************************************************************)
(* The whole network fails for some time, or a host is paused, and then     *)
(* recovers. No running site is excluded, and all running sites end in one  *)
(* view, if more than half of the initial sites never crashed.              *)
(*                                                                          *)
(* The premises concern only hosts, the network and the detectors. A        *)
(* detector suspects the sites that it does not hear. When it hears one     *)
(* again, it trusts that site and those that fell silent with it, before    *)
(* the packet is handled.                                                   *)
(****************************************************************************)
EXTENDS MCSiteViews

CONSTANTS
    Outages,       \* the sets of sites that may fall silent, once or more: MaxFaults
    OneByOne,      \* whether a site is told of the silent ones one by one
    Together       \* whether sites that fell silent together are trusted together

VARIABLE
    silent         \* the sites from which nothing arrives, and to which nothing does

outageVars == <<mcVars, silent>>

AllAtOnce  == {Site}
ThirdAlone == {{s3}}

(* Who may crash.                                                           *)
Mortal(s)     == TRUE
SecondOnly(s) == s = s2

(* The third host crashes in a loop: s4 and s5 are s3 once more.            *)
InALoop(t)     == IF t = s4 THEN {s3} ELSE IF t = s5 THEN {s3, s4} ELSE {}
ReturnsToFirst == {<<s1, Join(s4)>>, <<s1, Join(s5)>>}

(* The first host crashes, and is back before anybody has missed it.        *)
FirstReturns(t)  == IF t = s4 THEN {s1} ELSE {}
ReturnsToSecond  == {<<s2, Join(s4)>>}

(* One Site per Host.                                                       *)
OneSiteAMachineInv ==
    \A v \in decided : \A t \in Sites(v) : Earlier(t) \cap Sites(v) = {}

(* The sites that s does not hear: crashed, paused or partitioned ones.     *)
Unheard(s) ==
    Sites(Current(s)) \cap (crashed \cup (IF s \in silent THEN Site \ {s} ELSE silent))

(* An outage begins: nobody hears Q.                                        *)
FallSilent(Q) ==
    /\ silent = {}
    /\ spent.faults < MaxFaults
    /\ silent' = Q \ crashed
    /\ Spend("faults")
    /\ UNCHANGED vars

(* The outage ends.                                                         *)
Return ==
    /\ silent # {}
    /\ silent' = {}
    /\ UNCHANGED mcVars

(* The detector of s tells of the sites that it does not hear.              *)
Miss(s) ==
    /\ Working(s)
    /\ \E Q \in {Unheard(s) \ Suspected(s)} :
        \E R \in (IF OneByOne THEN {{t} : t \in Q} ELSE {Q}) : Suspect(s, R)
    /\ UNCHANGED <<spent, silent>>

(* s hears from a site that it suspects, and trusts it again, with all      *)
(* others that fell silent at the same time.                                *)
HearAgain(s) ==
    /\ Working(s)
    /\ ~ Suspected(s) \subseteq Unheard(s)
    /\ Trust(s, IF Together THEN Suspected(s) ELSE Suspected(s) \ Unheard(s))
    /\ UNCHANGED <<spent, silent>>

(* A packet from q is handled after the detector has heard q.               *)
Heard(s, q) ==
    IF q = s THEN TRUE
    ELSE IF {s, q} \cap silent # {} THEN FALSE
    ELSE IF known[s] = <<>> THEN TRUE
    ELSE IF Together THEN Suspected(s) \subseteq Unheard(s)
    ELSE q \in crashed \cup (Site \ Suspected(s))

OutageStep ==
    \/ \E Q \in Outages : FallSilent(Q)
    \/ Return
    \/ AskSome /\ UNCHANGED silent
    \/ \E s \in Site :
        \/ Miss(s)
        \/ HearAgain(s)
        \/ Mortal(s) /\ CrashSome(s) /\ UNCHANGED silent
        \/ Coordinate(s) /\ UNCHANGED <<spent, silent>>
        \/ \E q \in Site : Lose(s, q) /\ UNCHANGED <<spent, silent>>
        \/ \E q \in Site : /\ Heard(s, q)
                           /\ Handle(s, q)
                           /\ UNCHANGED <<spent, silent>>

(* See MCSiteViews, Idle.                                                   *)
OutageNext ==
    \E idle \in {{c \in IdleChannels : Heard(c[2], c[1])}} :
        IF idle # {}
        THEN \E c \in {CHOOSE c \in idle : TRUE} :
                Handle(c[2], c[1]) /\ UNCHANGED <<spent, silent>>
        ELSE OutageStep

OutageSpec == Init /\ silent = {} /\ [][OutageNext]_outageVars

(* No running site learns that it has been excluded.                        *)
NobodyExcludedProp == [][~ \E s, q \in Site : Cease(s, q)]_vars

(* More than half of the initial sites are running.                         *)
MostNeverCrashed == Majority(Site \ crashed, Range(Founders))

(* When nothing is in flight and no step is enabled, although the network   *)
(* works and more than half of the initial sites are running, all running   *)
(* sites are in one view.                                                   *)
AllInOneViewInv ==
    /\ silent = {}
    /\ net = Quiet(Site)
    /\ SuspicionsRight
    /\ MostNeverCrashed
    /\ \A s \in Live : ~ ENABLED Coordinate(s)
    => Precise

(****************************************************************************)
(* Planted bugs. Each is put in place of a definition.                      *)
(****************************************************************************)

(* A coordinator commits its proposal, whomever it trusts by then.          *)
NeverReconsiders(s) == FALSE

(* Whatever was found is completed, also what nobody can have committed.    *)
CompletesAll(s, proposal) == FALSE

(* A proposal that was found is completed before the site has replied that  *)
(* made it.                                                                 *)
NeverWaits(s) == FALSE

(* A new incarnation says nothing of the earlier ones of its host.          *)
KeepsTheDead(changes) == Whom(changes, "fail")

(* A site that reports a failure is suspected itself.                       *)
SuspectsTheMessenger(s, q, changes) ==
    {c \in changes : c.change # "fail"}
        \cup (IF q = s THEN {} ELSE {c \in {Fail(q)} : Open(known[s], c)})
=============================================================================
