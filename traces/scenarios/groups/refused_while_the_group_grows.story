A process is refused while the group grows

2.1.1 and 3.1.1 send join requests to 1.1, the only site of g. 2.1.1 has the credentials, and is added first.
Then 1.1 refuses 3.1.1; but 3.1 sees that 2.1 is now in the group, and asks it, too. The request and the
refusal cross. Every site learns of the refusal only after all earlier multicasts have arrived. So 2.1 does
not keep the request, and has nothing to decide when it later hosts the oldest member.

Source: found by a campaign; when a refusal was an ordinary multicast, it could reach 2.1 before the request.

---
the system begins with 1.1, 2.1 and 3.1
1.1.1, 2.1.1 and 3.1.1 start
1.1.1 creates g with credentials sesame
run

the scenario begins
expect never 2.1 takes Groups!Verify
2.1.1 joins g with credentials sesame
3.1.1 joins g with credentials barley
run until 1.1.1 installs view 2 of g
run until 3.1 takes Groups!AskAgain
run until 2.1 takes Groups!ReceiveRequest
expect not 3.1.1 is refused g: wrong credentials
run
expect 3.1.1 is refused g: wrong credentials
1.1.1 leaves g
run
expect 2.1.1 is in view 3 of g with 2.1.1
