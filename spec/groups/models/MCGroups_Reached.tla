--------------------------- MODULE MCGroups_Reached ---------------------------
(****************************************************************************)
(* What must be reached: each formula says that something never happens,    *)
(* and must be violated.                                                    *)
(****************************************************************************)
EXTENDS MCGroups

(* A message of a client is delivered in another view of the group than     *)
(* that in which it was asked for: the first. TLC is meant to violate this  *)
(* formula, which shows that the model reaches this case.                   *)
SometimesLaterViewInv ==
    ~ \E x \in Group : \E y \in DeliveredTo(x) : \E p \in Process :
        /\ y.entry.message[1] = p /\ log[p][1].views[x] = NoView
        /\ y.views[x] # Standing[x]

(* The site of the oldest member crashes, and that of the next admits. TLC  *)
(* is meant to violate this formula, which shows that the model reaches     *)
(* this case.                                                               *)
SometimesTakesOverStep ==
    ~ \E s \in Site, x \in Joins :
        /\ SiteOf[Standing[x[2]].members[1]] \in crashed
        /\ Verify(s, x[1], x[2])
        /\ proposed' # proposed
SometimesTakesOverProp == [][SometimesTakesOverStep]_mcVars

(* A site has come into the group, hears of a request, and admits. TLC is   *)
(* meant to violate this formula, which shows that the model reaches this   *)
(* case.                                                                    *)
SometimesAskedAgainStep ==
    ~ \E s \in Site, x \in Joins :
        /\ SiteOf[Standing[x[2]].members[1]] \in crashed
        /\ s \notin {SiteOf[p] : p \in Members(Standing[x[2]])}
        /\ Verify(s, x[1], x[2])
SometimesAskedAgainProp == [][SometimesAskedAgainStep]_mcVars

(* A request is refused, and the process hears of it. TLC is meant to       *)
(* violate this formula, which shows that the model reaches this case.      *)
SometimesRefusedStep ==
    ~ \E s \in Site : \E i \in NextElement(s) :
        /\ \E j \in joining[s] : Refusal(j.request) \in Range(agreed[i].changes)
        /\ ApplyChanges(s, agreed[i].changes)
SometimesRefusedProp == [][SometimesRefusedStep]_mcVars

(* A site that has come into the group is asked, although the request is    *)
(* refused already. TLC is meant to violate this formula, which shows that  *)
(* the model reaches this case.                                             *)
SometimesCrossedStep ==
    ~ \E s \in Site : \E m \in inflight : \E t \in Site :
        /\ \E r \in m.request : Refusal(r) \in Range(proposed[t])
        /\ ReceiveRequest(s, m)
SometimesCrossedProp == [][SometimesCrossedStep]_mcVars

(* A site that joined is told the directory in a later view than its first: *)
(* the first that was to tell it has crashed. TLC is meant to violate this  *)
(* formula, which shows that the model reaches this case.                   *)
SometimesSecondDonorStep ==
    ~ \E s \in Site : \E m \in inflight :
        /\ ~ Knows(s)
        /\ m.known # EmptyDirectory
        /\ \E i \in 1..(applied[s] - 1) : s \in Members(agreed[i].view)
        /\ Inform(s, m.known)
SometimesSecondDonorProp == [][SometimesSecondDonorStep]_mcVars

(* A site that does not know the directory of groups sends one, so the      *)
(* directory starts over. This happens when all sites that knew it have     *)
(* failed. TLC is meant to violate this formula, which shows that the model *)
(* reaches this case.                                                       *)
SometimesAnewStep ==
    ~ \E s \in Site : ~ Knows(s) /\ TellDirectory(s)
SometimesAnewProp == [][SometimesAnewStep]_mcVars

(* A process delivers a message that is addressed to both of its groups.    *)
(* TLC is meant to violate this formula, which shows that the model reaches *)
(* this case.                                                               *)
SometimesBothInv ==
    ~ \E p \in Process : \E y \in Range(log[p]) :
        /\ y.entry.event = "deliver"
        /\ \A x \in Group : x \in y.to /\ y.views[x] # NoView

(* A group that has had members has none left, in the directory of a        *)
(* running site. TLC is meant to violate this formula, which shows that the *)
(* model reaches this case.                                                 *)
SometimesGoneInv ==
    ~ \E s \in Site \ crashed : \E x \in Group :
        directory[s][x].id > 1 /\ directory[s][x].members = <<>>

(* Nobody has welcomed a newcomer, and all others are gone: so the group is *)
(* gone, and the newcomer has never been in it. TLC is meant to violate     *)
(* this formula, which shows that the model reaches this case.              *)
SometimesForlornStep ==
    ~ \E p \in Process :
        /\ waiting[p] # <<>> /\ waiting'[p] = <<>>
        /\ log'[p] = log[p] /\ p \notin failed /\ SiteOf[p] \notin crashed'
SometimesForlornProp == [][SometimesForlornStep]_mcVars

(* Two processes wait for a welcome, each in the group of the other. TLC is *)
(* meant to violate this formula, which shows that the model reaches this   *)
(* case.                                                                    *)
SometimesBothWaitInv == waiting[a] = <<>> \/ waiting[b] = <<>>

(* Two processes, each in a group of its own, see two others fail one after *)
(* the other. TLC is meant to violate this formula, which shows that the    *)
(* model reaches this case.                                                 *)
SometimesTwoFailuresInv == FailedAfter(a) = {} \/ FailedAfter(d) = {}

(* A site's directory lists a process that has failed as a member of a      *)
(* group. TLC is meant to violate this formula, which shows that the model  *)
(* reaches this case.                                                       *)
SometimesUnwantedInv ==
    ~ \E s \in Site : \E x \in Group : Members(directory[s][x]) \cap failed # {}

(* All that the processes may ask for has been asked for, and is done. TLC  *)
(* is meant to violate this formula, which shows that the model reaches     *)
(* this case.                                                               *)
SometimesDoneInv ==
    ~ /\ NothingToDo
      /\ \A x \in Creates : <<"create", x>> \in done
      /\ \A x \in Joins : <<"join", x>> \in done
      /\ \A x \in Leaves : <<"leave", x>> \in done
      /\ \A x \in Talks : <<"talk", x>> \in done
=============================================================================
