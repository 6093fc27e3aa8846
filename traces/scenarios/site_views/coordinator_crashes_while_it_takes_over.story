A coordinator crashes while it takes over

6.1 asks to join. 1.1 proposes the view with it, and crashes when only 4.1 has accepted. 2.1 takes over and
queries the others, and 3.1 answers with a promise. The answer of 4.1, which reports the proposal, is still in
flight when 2.1 crashes too. 3.1 takes over with its own ballot, learns of the proposal from 4.1, and
completes it: the three remaining sites of five are a majority.

Source: Ricciardi and Birman 1991: takeover, when coordinators fail one after the other.

---
the system begins with 1.1, 2.1, 3.1, 4.1 and 5.1
6.1 starts
JoinRequest from 6.1 arrives at 1.1
Propounded from 1.1 arrives at 4.1
1.1 crashes losing Propounded to 2.1, 3.1 and 5.1

hold Response from 4.1 and 5.1
2.1, 3.1, 4.1 and 5.1 suspect 1.1
run
expect 2.1 takes SiteViews!TakeOver
expect 3.1 sends Response to 2.1
expect Response is in flight from 4.1 to 2.1
expect never 2.1 sends Propounded
2.1 crashes
release

3.1, 4.1 and 5.1 suspect 2.1
run
expect 3.1 takes SiteViews!TakeOver
expect 4.1 sends Response to 3.1
expect 3.1 sends Commitment to 6.1
expect 3.1, 4.1, 5.1 and 6.1 are in view 3 of sites with 3.1, 4.1, 5.1 and 6.1
