The coordinator crashes before it has told a site that it is excluded

1.1 wrongly suspects 4.1, and the view without it is decided. 1.1 crashes when its Commitment is in flight to
2.1 and 3.1, but not to 4.1. 4.1 suspects 1.1 and reports that to 2.1, which is still in view 1 and takes
over. Then 2.1 reaches view 2, and has nothing more to ask of 4.1, which is waiting for it. No later view
contains 4.1, so nobody would ever contact it again. 2.1 and 3.1 therefore have to send it the view that
excludes it, from which it learns that it must restart as a new incarnation.

Source: Birman and Joseph 1987, section 2.4: a wrongly suspected site must go through recovery. Found by a
campaign.

---
the system begins with 1.1, 2.1, 3.1 and 4.1
1.1 suspects 4.1
Propounded from 1.1 arrives at 2.1 and 3.1
Accepted from 2.1 arrives at 1.1
Accepted from 3.1 arrives at 1.1
expect 1.1 takes SiteViews!Commit
1.1 crashes losing Commitment to 4.1

4.1 suspects 1.1
Report from 4.1 arrives at 2.1
expect 2.1 takes SiteViews!TakeOver
expect not 2.1 takes SiteViews!Install
run
expect 2.1 and 3.1 take SiteViews!Install
expect 4.1 takes SiteViews!Cease
expect 4.1 is no more

2.1 suspects 1.1
run
expect 2.1 and 3.1 are in view 3 of sites with 2.1 and 3.1
