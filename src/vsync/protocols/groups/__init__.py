"""Groups: process groups, on top of sites that multicast to each other.

A system may have thousands of process groups. If each ran its own agreement on views and its own flush, the crash of
one site would start thousands of them. So only the *sites* run those protocols, and a process group is just an entry in
a *directory* that every site has: its name, its credentials and its view.

A change of a group, such as a join, is sent as a GBCAST to all sites. A GBCAST is ordered relative to all other
multicasts, and the stretch between two of them is an *epoch*. So all sites apply the same changes at the end of the
same epoch. When a site fails, the next view of the sites removes its processes from their groups.

- ``directory``: pure functions that compute the next directory from a list of changes. Begin here.
- ``newcomers``: which new members still wait for an older one to confirm their join, and whose turn that is.
- ``departed``: the processes whose failure has been applied, and why none is added again.
- ``state``: the variables, and the decisions that read them, such as the check of a joiner's credentials.
- ``actions``: one method for each action: create, join, leave, configure, kill, multicast, deliver.
- ``changes``: what a new directory means for the local processes: views, refusals, and the end of their calls.
- ``request_queue``: the requests of processes that have not begun yet, and how many there may be.
- ``calls``: how a request begins, and why it may be refused.
- ``scheduling``: which request, or which work of the site itself, begins next.
- ``machine``: the inputs.

A multicast of a process goes to the sites where its destinations live, according to the directory when it begins. The
directory changes only between the epochs in which messages are delivered, so all receivers use the same directory as
the sender. What a process knows of a group may be stale; what its site knows is not.

The calls of a process are carried out one after the other: each begins when the one before has been done or refused. So
they have the same result at a busy site as at an idle one. A multicast counts as done when it has begun.

To join a group, a process asks the sites of its members. The site of the oldest member checks the credentials and has
the process added or refused. If that site fails, the site of the next oldest member decides. If the group gets a member
at another site meanwhile, that site is asked, too. If the group is gone, the joiner may create it again.

A joiner is not told of its first view at once. Suppose that q joins a group whose only member is p, and p crashes
before it installs the view with both. If q had installed that view, it would continue a group although no member had
gone from the previous view into this one. So q waits until an older member has installed the view and *welcomes* it. If
only members are left whom nobody has welcomed, the group is gone, and they try to join again.

A member may add a process that has not asked, as the paper's pg_addmember does. The new member does not get the state.
If it was just asking to join with the state, it is told that it is a member already, as if it had asked a moment later.
A site refuses to add a process whose failure has been applied. If a dead process is added before that, its own site has
it removed again.

Only members configure a group: in the paper, the members keep the configuration and decide by it. A kill is a signal to
the group, and the paper does not reserve signals to members, as it does the adding of others. But a process that is not
a member must show the group's credentials, with which it could become one. A process that may not do what it asks for
is told so.

A new site gets the directory from the oldest site, in a multicast to all sites, so that all know who has it. If even
the oldest site lacks the directory, then all sites that had it have failed. So have all members of groups, which live
only at such sites, and the oldest site begins with an empty directory.

Unlike Birman and Joseph 1987, where a site caches the views of groups that have no members there, each site here knows
all groups: lookups are free and never stale, but changes go to all sites. And a refusal is not a reply but is sent like
a change, although it changes nothing. A reply could overtake the request on its way to the site of a new member, which
would then keep the request forever.

The ``Group`` that an application holds is in ``vsync.node.client.group``.

Spec: Groups.
Paper: Birman and Joseph 1987, sections 2.4, 3.1, 3.2 and 4.
"""

from vsync.protocols.groups.machine import GroupsMachine
from vsync.protocols.groups.request_queue import REQUESTS_MAX
from vsync.protocols.groups.state import (
    HAS_FAILED,
    IS_MEMBER,
    IS_NO_MEMBER,
    IS_NOT_IN_IT,
    IS_NOT_REACHED,
    MAY_NOT_CONFIGURE,
    NAME_IN_USE,
    NO_SUCH_GROUP,
    WRONG_CREDENTIALS,
    Asking,
)

__all__ = [
    "HAS_FAILED",
    "IS_MEMBER",
    "IS_NOT_IN_IT",
    "IS_NOT_REACHED",
    "IS_NO_MEMBER",
    "MAY_NOT_CONFIGURE",
    "NAME_IN_USE",
    "NO_SUCH_GROUP",
    "REQUESTS_MAX",
    "WRONG_CREDENTIALS",
    "Asking",
    "GroupsMachine",
]
