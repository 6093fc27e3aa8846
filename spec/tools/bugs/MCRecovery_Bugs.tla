--------------------------- MODULE MCRecovery_Bugs ---------------------------
(****************************************************************************)
(* Planted bugs of Recovery. Each is put in place of a definition by a      *)
(* configuration, <Model>_<Bug>, with the bounds of a model that holds.     *)
(****************************************************************************)
EXTENDS MCRecovery

(* A joiner logs before an older member has: that one does not know that it *)
(* must wait for the joiner.                                                *)
WritesAtOnce(n) == TRUE

(* Whoever is back first restarts the group.                                *)
WaitsForNobody(n) == {n}

(* An update is acknowledged before it is logged.                           *)
AnswersFirst(i) == TRUE

(* An update is acknowledged before the watermark is raised to its view.    *)
RaisesLate(s) == TRUE

(* The group restarts from a log that does not reach the watermark.         *)
IgnoresWatermark(n) == TRUE

(* An empty log counts as proof that its node never got farther.            *)
TrustsEmptyLog(n, Q) == FALSE

(* A joiner overwrites its log without looking at it.                       *)
NeverAhead(log, state) == FALSE

(* A joiner takes every log of an earlier restart for outdated.             *)
ComparesStartsOnly(log, state) == log.starts > state.starts

(* A joiner compares only the numbers of updates.                           *)
ComparesUpdatesOnly(log, state) == Count(log) > Count(state)

(* A restart takes its number from the watermark of the views, which an     *)
(* earlier restart may not have raised yet.                                 *)
ReusesStarts(n, jumps) == Max(Log(n).starts, watermark[1]) + 1

(* The watermark counts as known only once a view has raised it.            *)
KnownByViews == watermark # <<0, 0>>

(* A restart makes the watermarks known, but leaves that of the views at 0. *)
KnownTooSoon(n) == watermark

(* The group restarts without the others, whatever the watermark says.      *)
AnyLogSuffices(n) == logged[n] > 0

(* It does so although the watermarks are lost.                             *)
TrustsLostWatermarks(n) == logged[n] > 0 /\ Reaches(n)

(* A member that was absent is refused for its unacknowledged updates.      *)
RefusesTheAbsent(n) == {}

(* A view is covered with fewer than half of the holders.                   *)
TooFew(s) == TRUE

(* A member raises the watermark as soon as it has logged the view itself.  *)
RaisesEarly(s) == TRUE

(* Each restart raises the watermark to its log, which no other may reach.  *)
RaisesAtRestart(n) == ViewOf(Log(n))

(* A truncated log is read as the shorter log that it once was.             *)
TruncationUnnoticed(n) == Positions(n)

(* The group restarts by a watermark that is in doubt.                      *)
IgnoresDoubt == Known

(* The assumption is dropped: all logs of the last view may be damaged.     *)
AllLogsDamaged == TRUE

(* The assumption is dropped: the watermarks and all logs may be lost.      *)
NothingLeft == TRUE
=============================================================================
