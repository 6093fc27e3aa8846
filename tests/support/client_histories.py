"""Random client histories of correct objects, and corrupted copies of them."""

import attrs

from vsync.check.histories import models
from vsync.testing import History

MODELS = {**models.MODELS, "key-value": models.KEY_VALUE}


def write(operations, path):
    """Write these operations as a history file."""
    history, copies = History(path), {}
    ends = [(each.completed, each) for each in operations if each.outcome != "unknown"]
    for _, each in sorted([*((each.invoked, each) for each in operations), *ends], key=lambda event: event[0]):
        if each not in copies:
            copies[each] = history.invoke(each.process, each.action, each.argument, key=each.key)
        elif each.outcome == "ok":
            copies[each].ok(each.result)
        else:
            copies[each].fail()
    history.close()


def generate(name, chance, length_max=120):
    """Clients of a correct object. Each call starts, takes effect and ends at random; some fail or never end."""
    history, states, running = History(), {}, {}
    clients, keys, values = chance.randint(2, 6), chance.choice(["x", "x", "xy"]), chance.choice([3, 1000])
    length, unknown = chance.randint(10, length_max), chance.choice([0, 2, 5])
    while len(history) < length:
        client, key, value = chance.randrange(clients), chance.choice(keys), str(chance.randrange(values))
        if client not in running:
            calls = {
                "register": [("read", None), ("write", value), ("swap", value), ("cas", [states.get(key), value])],
                "counter": [("read", None), ("add", chance.randint(-2, 3))],
                "key-value": [("get", None), ("get", None), ("put", value), ("append", value), ("delete", None)],
                "queue": [("enqueue", value), ("dequeue", None)],
                "lock": [("acquire", None), ("release", None)],
            }[name] + [("setdefault", value)] * (name == "key-value")
            running[client] = [history.invoke(client, *chance.choice(calls), key=key)]
            continue
        operation, *results = running[client]
        if unknown and chance.random() < 0.05:  # the client gives up; the call may take effect later, or never
            unknown -= 1
            left = running.pop(client)
            if not results and chance.random() < 0.5:
                running[clients] = [*left]
                clients += 1
                operation.process = "abandoned"
        elif results:
            del running[client]
            if operation.process != "abandoned":
                operation.ok(*results)
        elif chance.random() < 0.03 and operation.process != "abandoned":
            running.pop(client)[0].fail()
        else:
            state = states.get(operation.key, MODELS[name].initial)
            states[operation.key], result = MODELS[name].step(state, operation.action, operation.argument)
            running[client].append(result)
    return list(history)


def corrupt(operations, chance):
    """Give an operation the result of a similar one nearby, or say that it failed. The history may still be legal."""
    done = [index for index, each in enumerate(operations) if each.outcome == "ok"]
    if not done:
        return operations
    victim = operations[index := chance.choice(done)]
    nearby = [operations[other] for other in done if abs(other - index) < 12]
    results = [each.result for each in nearby if each.action == victim.action and each.result != victim.result]
    change = {"result": chance.choice(results)} if results else {"outcome": "failed"}
    return [*operations[:index], attrs.evolve(victim, **change), *operations[index + 1 :]]
