A site that has just joined updates one that is behind

2.1 has heard of no view since the first. 6.1 joins in the fourth; then the coordinator crashes, and 2.1 has
to take over. 6.1 reports that to 2.1, and is the only site that sends it the missing views. So a joining site
has to learn every view that some site may lack, even those from before it joined.

Source: Birman and Joseph 1987, section 3.2: all members see the same views in the same order.

---
the system begins with 1.1, 2.1 and 3.1

the scenario begins
hold everything from 1.1, 3.1, 4.1 and 5.1 to 2.1
4.1 starts
run
5.1 starts
run
6.1 starts
run
1.1 crashes losing everything to 2.1
6.1 suspects 1.1
expect 6.1 sends Report to 2.1
run until 2.1 takes SiteViews!Install
release
2.1, 3.1, 4.1 and 5.1 suspect 1.1
run
expect 2.1, 3.1, 4.1, 5.1 and 6.1 are in view 5 of sites
