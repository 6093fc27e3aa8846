An excluded site has missed several views

3.1 has heard of no view since the first, and is excluded from the fifth. It learns that from 6.1, which
joined in the fourth. 6.1 does not know the second view, and no site has to keep it, because no remaining site
lacks it. So 3.1 cannot install the views in order. It has to shut down anyway, or it would wait forever.

Source: Birman and Joseph 1987, section 2.2: an excluded site goes through recovery.

---
the system begins with 1.1, 2.1 and 3.1

the scenario begins
hold everything from 1.1, 2.1, 4.1 and 5.1 to 3.1
4.1 starts
run
5.1 starts
run
6.1 starts
run
1.1 suspects 3.1
run
expect 6.1 installs view 5 of sites
expect 3.1 is no more
