"""At a node with a data directory, a service logs its data, or says that it keeps it only in memory."""

import asyncio

import pytest

import vsync
from support.node_clusters import Live, Log, cluster_test
from vsync import blocking, tools
from vsync.node.supervision.status import StatusReporter
from vsync.testing import replay, simulate
from vsync.testing.local import free_addresses


class Total:
    def update(self, amount: int) -> None: ...


class SavedWhole(tools.Service):
    def save(self) -> bytes:
        return super().save()


DATA = {
    "map": lambda service: tools.Map(service, "x"),
    "counter": lambda service: tools.Counter(service, "x"),
    "queue": lambda service: tools.Queue(service, "x"),
    "store": lambda service: tools.Store(service, "x", int),
    "board": lambda service: tools.Board(service, "x", int),
    "item": lambda service: tools.Replicated(service, "x", Total),
    "configuration": lambda service: tools.Configuration(service, "x", int, 0),
    "scheduler": lambda service: tools.Scheduler(tools.Clock(service), "x", print),
}
OWN_STATE = {
    "argument": lambda node, **options: tools.Service(node, "s", state=Log(), **options),
    "subclass": lambda node, **options: SavedWhole(node, "s", **options),
}


async def refusal_of(service: tools.Service) -> str:
    try:
        async with service:
            return ""
    except vsync.Refused as error:
        return str(error)


def refusal_at_start(make, **options) -> str:
    return simulate(lambda node: refusal_of(make(node)), nodes=1, **options).results[1]


def having(*additions, **options):
    def make(node):
        service = tools.Service(node, "s", **options)
        for add in additions:
            add(service)
        return service

    return make


@pytest.mark.parametrize("tool", DATA)
def test_data_needs_a_log_or_the_argument_if_the_node_has_a_directory(tool):
    refusal = refusal_at_start(having(DATA[tool]), directories=True)
    assert refusal.endswith(
        "x' when all its members stop: add Recovery(service), or pass in_memory=True to the Service"
    )
    assert not refusal_at_start(having(DATA[tool], in_memory=True), directories=True)
    assert not refusal_at_start(having(DATA[tool], tools.Recovery), directories=True)
    assert not refusal_at_start(having(DATA[tool]))


@pytest.mark.parametrize("is_logged", [False, True])
@pytest.mark.parametrize("state", OWN_STATE)
def test_a_state_of_the_application_needs_the_argument_even_with_a_log(state, is_logged):
    def make(node, **options):
        service = OWN_STATE[state](node, **options)
        return tools.Recovery(service).service if is_logged else service

    assert "its own state" in refusal_at_start(make, directories=True)
    assert not refusal_at_start(lambda node: make(node, in_memory=True), directories=True)


def test_a_log_in_a_directory_of_its_own_counts_as_a_disk(tmp_path):
    assert "its own state" in refusal_at_start(having(lambda service: tools.Recovery(service, tmp_path), state=Log()))


def test_locks_clocks_sensors_and_migrations_are_no_data():
    additions = tools.Semaphores, tools.Migration, lambda service: tools.Sensors(tools.Clock(service), keep=5)
    assert not refusal_at_start(having(*additions), directories=True)


def test_the_argument_is_true_or_false():
    with pytest.raises(vsync.Refused, match="in_memory='no' is invalid"):
        refusal_at_start(having(in_memory="no"))


def test_beside_a_log_only_the_state_of_the_application_is_lost():
    found = []

    async def main(node):
        service = tools.Service(node, "s", state=(log := Log()), in_memory=True)
        counter = tools.Counter(service, "starts")
        tools.Recovery(service)
        async with service:
            log.append("started")
            found.append((await counter.add(), len(log)))
            await service.serve()

    async def restart(cluster):
        await asyncio.sleep(1)
        cluster.crash(1)
        cluster.start(1)

    simulate(main, nodes=1, faults=restart, directories=True, seconds=5)
    assert found == [(1, 1), (2, 1)]


@cluster_test(1, worlds=["virtual daemons"], remember=True)
async def test_the_directory_of_a_daemon_counts(live: Live):
    """Even if its disk does not tell its size."""
    status = StatusReporter.status
    live.patch.setattr(StatusReporter, "status", lambda self: {k: v for k, v in status(self).items() if k != "disk"})
    await live.start_daemon(1)
    async with live.node(1, directory="") as node:
        assert "in_memory=True" in await refusal_of(having(DATA["map"])(node))


def test_a_refusal_is_replayed(tmp_path):
    async def main(node):
        return await refusal_of(having(DATA["map"])(node))

    simulate(main, nodes=1, directories=True, journal=tmp_path / "journal")
    assert "in_memory=True" in replay(main, tmp_path / "journal")


@pytest.mark.sockets
def test_a_blocking_service_has_the_argument(tmp_path):
    (address,) = free_addresses(1)
    with blocking.Node(address=address, cluster=[address], directory=tmp_path, new=True) as node:
        blocking.Counter(service := blocking.Service(node, "s"), "runs")
        with pytest.raises(vsync.Refused, match="in_memory=True"), service:
            pass
        runs = blocking.Counter(service := blocking.Service(node, "s", in_memory=True), "runs")
        with service:
            assert runs.add() == 1
