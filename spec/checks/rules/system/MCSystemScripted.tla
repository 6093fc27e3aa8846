-------------------------- MODULE MCSystemScripted ---------------------------
(****************************************************************************)
(* Runs of System that would violate a guarantee, or leave a call or a      *)
(* joiner waiting, if one guard or update between the layers were missing.  *)
(* Process a is on site s1, and b and c are on s2. Group g has the members  *)
(* a and b, and h has only a.                                               *)
(*                                                                          *)
(* As in MCGroupsScripted, each script has to come to its end, where all    *)
(* must be served; otherwise TLC reports a deadlock. A step under Try is    *)
(* skipped if System refuses it, as it should.                              *)
(****************************************************************************)
EXTENDS MCSystemRules, Scripted

VARIABLE taken     \* how many steps the sites have taken by themselves since the last step of the script

(* Sites that take more steps than this in a row never settle.              *)
TakenMax == 80

SystemDo(x) ==
    CASE x[1] = "call"  -> done' = done \cup {x[2]} /\ Lower(Make(x[2]))
      [] x[1] = "hint"  -> Quietly(Hint(x[2], {s1, s2}))
      [] x[1] = "crash" -> Quietly(Stopping(x[2], Crash(x[2])))
      [] x[1] = "admit" -> Quietly(Below(AskToAdd(s1, x[2])))

Asks(p, what, x) == <<"call", Does(p, what, x)>>
Try(x)           == <<"try", x>>

(* The sites take the steps of these kinds until none is left.              *)
Run(kinds) == <<"run", kinds>>

(* The memberships at s that have a step of a transfer to take.             *)
Busy(s) == {m \in Groups!Local(s) \X Shared : ENABLED Transferring(m)}

SystemStep(kind, s) ==
    CASE kind = "react"    -> Quietly(React(s))
      [] kind = "announce" -> proposed[s] # <<>> /\ Quietly(Announce(s, proposed[s]))
      [] kind = "s2 announces" -> s = s2 /\ proposed[s] # <<>> /\ Quietly(Announce(s, proposed[s]))
      [] kind = "dispatch" -> Quietly(Dispatch(s))
      [] kind = "exchange" -> Idle /\ Quietly(Below(Agree(s) \/ Forward(s) \/ Exchange(s)))
      [] kind = "transfer" -> UNCHANGED done /\ \E M \in {Busy(s)} :
                                M # {} /\ \E m \in {CHOOSE n \in M : TRUE} : Transferring(m)

(* Pending effects come after the steps that have to wait for them, so that *)
(* only their guards keep those back.                                       *)
Dispatches    == Run(<<"dispatch">>)
FirstIsSilent == Run(<<"react", "s2 announces", "dispatch", "exchange">>)
NoTransfers   == Run(<<"react", "announce", "dispatch", "exchange">>)
Settle        == Run(<<"react", "announce", "dispatch", "exchange", "transfer">>)

(* MCSystemNodeScripted replaces these.                                     *)
Do(x)         == SystemDo(x)
Step(kind, s) == SystemStep(kind, s)
Stays         == UNCHANGED <<vars, done>>

AllSites == SubSeq(Three, 1, Cardinality(Site))

Advances == played' = played + 1 /\ taken' = 0
Skips    == Stays /\ Advances

(* The first kind of step that some site has is taken, by the first such    *)
(* site. One order keeps the model small.                                   *)
RECURSIVE FirstOf(_, _)
FirstOf(kinds, S) ==
    IF kinds = <<>> THEN <<>>
    ELSE IF S = <<>> THEN FirstOf(Tail(kinds), AllSites)
    ELSE IF \E kind \in {kinds[1]}, s \in {S[1]} : ENABLED Step(kind, s) THEN <<kinds[1], S[1]>>
    ELSE FirstOf(kinds, Tail(S))

Play(x) ==
    CASE x[1] = "try" -> IF ENABLED Do(x[2]) THEN Do(x[2]) /\ Advances ELSE Skips
      [] x[1] = "run" -> \E first \in {FirstOf(x[2], AllSites)} :
                            IF first = <<>> THEN Skips
                            ELSE taken < TakenMax /\ Step(first[1], first[2]) /\ taken' = taken + 1 /\ UNCHANGED played
      [] OTHER        -> Do(x) /\ Advances

(* Nothing comes between a multicast and its transmission, and an ABCAST to *)
(* more sites waits for the one before.                                     *)
EffectsFirst ==
    <<Asks(b, "cbcast", g), Try(Asks(c, "cbcast", h)), Try(<<"hint", s2>>), Try(<<"crash", s2>>), Settle,
      Asks(a, "abcast", h), Dispatches, Try(Asks(a, "abcast", g)), Settle>>

(* A flush returns only when both sites have delivered both messages.       *)
Flushes ==
    <<Asks(a, "cbcast", g), Settle, Asks(a, "cbcast", g), Dispatches, Try(Asks(a, "flush", g)), Settle,
      Asks(a, "flush", g)>>

(* A message waits to be transmitted while its site has a change to         *)
(* announce. Then b is still in h, although it has left g.                  *)
LeavesOneGroup ==
    <<Asks(b, "join", h), Settle, Asks(b, "leave", g), Asks(c, "cbcast", g), Settle, Asks(a, "cbcast", h), Settle>>

(* The failure of b makes its addition pointless, while that of c is still  *)
(* wanted.                                                                  *)
WithdrawsOne ==
    <<Asks(c, "join", h), Dispatches, Asks(b, "join", h), FirstIsSilent, Asks(b, "fail", h), FirstIsSilent, Settle>>

(* The site of a former member serves c only when it has heard that the     *)
(* older joiner b has failed.                                               *)
FormerMemberServes(how) ==
    <<Asks(b, "join", h), NoTransfers, Asks(c, "join", h), NoTransfers, Asks(a, how, h), NoTransfers,
      Asks(b, "fail", h), Settle>>

(* Both sites can end an epoch, or install a view, at the same time. The    *)
(* second waits for the effects of the first.                               *)
Exchanges == Run(<<"announce", "dispatch", "exchange">>)
BothEnd   == <<Asks(b, "leave", g), Exchanges, Settle>>
SiteJoins == <<<<"admit", s3>>, Exchanges, Run(<<"react", "dispatch">>), Exchanges, Settle>>

Scripts ==
    <<EffectsFirst, Flushes, LeavesOneGroup, WithdrawsOne, FormerMemberServes("leave"), FormerMemberServes("fail"),
      BothEnd, SiteJoins>>

(* The messages that have been multicast to group x.                        *)
SentTo(x) ==
    UNION {{y.entry.message : y \in {z \in Range(log[p]) : z.entry.event = "multicast" /\ x \in z.to}} : p \in Process}

(* Each site has applied all that it was handed, each call of a running     *)
(* process has taken effect, and each member has a state with all updates   *)
(* of its group.                                                            *)
AllServed ==
    /\ Idle /\ \A s \in Site : applied[s] = Len(agreedAt[s])
    /\ \A p \in Process \ failedProcesses :
        /\ \A x \in Shared : Groups!ViewsSoFar(p, Shared)[x] # NoView =>
            complete[<<p, x>>] /\ Range(state[<<p, x>>]) = {UpdateOf(id) : id \in SentTo(x)}
        /\ \A call \in done : call.process = p =>
            /\ call.what = "join" => Groups!ViewsSoFar(p, Shared)[call.group] # NoView
            /\ call.what = "leave" => Groups!ViewsSoFar(p, Shared)[call.group] = NoView
            /\ call.what = "flush" => Groups!Places(p, "safe") # {}

(* A rule: when a group has removed a process, its membership is told so.   *)
(* Otherwise its site would not hear that a joiner has crashed with another *)
(* site, and would never serve the next one. No script has that run.        *)
EndedInv ==
    \A m \in Membership :
        events[m] # <<>> /\ m[1] \notin Members(directory[Home(m)][m[2]]) =>
            m \notin Members(events[m][Len(events[m])].view) /\ events[m][Len(events[m])].update = 0

(* Creations. Here h has yet to be created, and a site may try to announce  *)
(* only the failures among its changes.                                     *)
CreationDo(x) ==
    IF x[1] = "announce failures"
    THEN \E changes \in {SelectSeq(proposed[x[2]], LAMBDA z : z.change = "fail")} : Quietly(Announce(x[2], changes))
    ELSE SystemDo(x)

(* The creator stays, while b comes and goes. (The search for mutants takes *)
(* no more steps than the longest script, and a mutant needs two GBCASTs    *)
(* for the next one.)                                                       *)
Creates ==
    <<Asks(c, "create", h), NoTransfers, Asks(b, "join", h), NoTransfers, Asks(b, "leave", h), NoTransfers>>

(* The failure of c does not overtake its creation of h. Otherwise nobody   *)
(* would remove c from h.                                                   *)
CreatorFails ==
    <<Asks(c, "create", h), Asks(c, "fail", h), Try(<<"announce failures", s2>>),
      Run(<<"react", "dispatch", "exchange">>), NoTransfers>>

CreationScripts == <<Creates, CreatorFails>>

(* In the end, the creator is the member of h, unless it has failed.        *)
CreatorIsMember == \A s \in Range(FirstSites) : Members(directory[s][h]) = {c} \ failedProcesses

scriptedVars == <<mcVars, script, played, taken>>

ScriptedNext ==
    IF played < Len(Scripts[script])
    THEN UNCHANGED <<script, serviceVars>> /\ \E x \in {Scripts[script][played + 1]} : Play(x)
    ELSE AllServed = TRUE /\ Stays /\ UNCHANGED <<serviceVars, script, played, taken>>

ScriptedSpec == MCInit /\ ChooseScript(Scripts) /\ taken = 0 /\ [][ScriptedNext]_scriptedVars
=============================================================================
