A new coordinator finds two different proposals, and completes the one with the higher ballot

1.1 suspects 2.1, but its proposal reaches only 5.1. 2.1 takes over, and 3.1 and 4.1 accept its view without
1.1, so it installs that view. Both coordinators crash. 3.1 takes over, and the last response that it needs is
that of 5.1, with the proposal of ballot 1. Completing that one would give two different views the number 2.

Source: Lamport 1998: a coordinator is bound by the vote with the highest ballot.

---
the system begins with 1.1, 2.1, 3.1, 4.1 and 5.1
1.1 suspects 2.1
Propounded from 1.1 arrives at 5.1
1.1 crashes losing Propounded to 2.1, 3.1 and 4.1

hold everything from 2.1 to 5.1
2.1 suspects 1.1
run until 2.1 takes SiteViews!Install
expect 4.1 takes SiteViews!Acknowledge
2.1 crashes losing everything to 3.1, 4.1 and 5.1

hold Response from 5.1 to 3.1
3.1, 4.1 and 5.1 suspect 1.1
3.1, 4.1 and 5.1 suspect 2.1
run
expect 3.1 takes SiteViews!ReceiveResponse
expect not 3.1 takes SiteViews!Propose
release
run
expect 3.1, 4.1 and 5.1 are in view 3 of sites with 3.1, 4.1 and 5.1
