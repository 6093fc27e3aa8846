A non-member may neither configure nor kill a group

3.1.1 is not in g, and does not have its credentials. It can neither configure nor kill g, and gets the
reason. The group continues, and its member 1.1.1 configures it.

Source: Birman and Joseph 1987, sections 3.3 and 3.10: a group maintains its configuration, and is protected.

---
the system begins with 1.1 and 3.1
1.1.1 and 3.1.1 start
1.1.1 creates g with credentials sesame
run

the scenario begins
expect never 1.1.1 is no more
expect never 1.1.1 sees colour=red
3.1.1 sets colour=red in g
3.1.1 kills g
run
expect 3.1.1 is refused g: only a member configures it
expect 3.1.1 is refused g: wrong credentials
1.1.1 sets colour=blue in g
run
expect 1.1.1 sees colour=blue
