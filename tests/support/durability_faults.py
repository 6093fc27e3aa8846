"""Seeded runs of the model of durability, each with one kind of fault among crashes, starts and updates."""

from support.durability import World, require
from vsync.node.durability.marks import position


def some(world):
    nodes = sorted(world.listing.listed)
    return set(world.random.sample(nodes, world.random.randint(1, len(nodes))))


def one(world):
    return world.random.choice(sorted(world.listing.listed))


def churn(world, rounds=6):
    """Updates, crashes and starts, each followed by few steps or by all."""
    for _ in range(rounds):
        match world.random.choice("uuucss"):
            case "u":
                world.update()
            case "c":
                world.crash(some(world))
            case "s":
                world.start(some(world))
        world.run(world.random.choice([2, 6, 15, 1000, 1000]))


def must_serve(world, nodes):
    world.start(nodes)
    require("MajorityRestartsInv", world.serves(), f"{sorted(nodes)} do not serve")


def any_majority_restarts(world):
    world.crash(world.listing.listed)
    nodes = sorted(world.listing.listed)
    must_serve(world, world.random.sample(nodes, len(nodes) // 2 + 1))


def lose_disks(world, nodes):
    for node in sorted(nodes):
        world.lose_disk(node, world.random.choice(["empty", "damaged", "short"]))


def crashes(world):
    churn(world)
    any_majority_restarts(world)


def one_disk_is_lost(world):
    lose_disks(world, node := one(world))
    churn(world, 3)
    world.crash(world.listing.listed)
    others = world.listing.listed - {node}
    if len(others) == 1 and position(world.disks[min(others)].mark) < world.known.view:
        # One of two is no majority, and the other node has gone on alone. This one must not serve a shorter history.
        world.start(others)
        world.serves()
    else:
        must_serve(world, others)


def many_disks_are_lost(world):
    """The service may have to wait, but never serves a shorter history."""
    world.crash(world.listing.listed)
    lose_disks(world, some(world))
    churn(world)
    world.start(world.listing.listed)
    world.serves()


def watermarks_are_lost(world):
    for _ in range(2):
        world.lose_watermarks()
        churn(world, 4)
    must_serve(world, world.listing.listed)


def watermarks_and_disks_are_lost(world):
    """One log is left, to show that the service is not new."""
    world.lose_watermarks()
    lose_disks(world, some(world) - {one(world)})
    churn(world, 3)
    world.start(world.listing.listed)
    world.serves()


def watermarks_are_in_doubt(world):
    earlier = world.known
    churn(world)
    world.lose_watermarks(doubted=earlier)
    if is_hurt := world.random.random() < 0.5:
        lose_disks(world, some(world))
    churn(world, 3)
    world.start(world.listing.listed)
    require("MajorityRestartsInv", world.serves() or is_hurt, "all logs are there")


def recovery_is_forced(world):
    """The others come back afterwards, and must not overwrite what was given up."""
    world.crash(world.listing.listed)
    world.start(present := some(world))
    world.force_recovery()
    must_serve(world, present)
    churn(world)
    world.start(world.listing.listed)
    world.serves()


def quorum_is_forced(world):
    """A member stays. The evicted nodes are added again."""
    nodes = world.listing.listed
    must_serve(world, nodes)
    world.force_quorum({staying := one(world)})
    churn(world, 3)
    must_serve(world, staying)
    require("ErasInv", world.disks[staying].mark.era >= world.listing.era, "the service stays in its era")
    world.relist(listed=nodes)
    must_serve(world, nodes)
    any_majority_restarts(world)


def a_backup_is_restored(world):
    """The logs of the old cluster are still there."""
    backup = world.disks[node := one(world)]
    churn(world)
    world.crash(world.listing.listed)
    world.disks[node] = backup
    world.restore(node)
    world.start(world.listing.listed)
    world.run()
    require("ErasInv", world.disks[node].mark.era >= world.known.era, "the restored log has not begun an era")
    churn(world)


def a_host_is_replaced(world):
    """Afterwards, a majority of the new list has all updates."""
    nodes = world.listing.listed
    world.relist(listed=nodes | {"z"})
    world.start("z")
    world.run(world.random.choice([3, 10, 1000]))
    world.start(old := world.random.choice(sorted(nodes)))
    if world.remove(old):
        world.crash(world.listing.listed)
        must_serve(world, world.listing.listed)
        any_majority_restarts(world)


FAULTS = {
    fault.__name__: fault
    for fault in (
        crashes, one_disk_is_lost, many_disks_are_lost, watermarks_are_lost, watermarks_and_disks_are_lost,
        watermarks_are_in_doubt, recovery_is_forced, quorum_is_forced, a_backup_is_restored, a_host_is_replaced,
    )
}  # fmt: skip


def faulty_run(fault, seed, *, recording=False):
    """Run a service of two to five nodes, and return its world."""
    world = World(seed, "abcde"[: (3, 3, 3, 2, 4, 5)[seed % 6]], recording=recording)
    must_serve(world, world.listing.listed)
    churn(world)
    FAULTS[fault](world)
    return world
