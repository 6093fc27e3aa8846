// Shows without vsync and without the adapter that a node of liferaft whose log is empty wins an election. Exits with 1
// if two nodes commit different commands first. The nodes run in real time, and stand for election when told to.

const { setImmediate: nextTurn, setTimeout: sleep } = require("node:timers/promises");
const Liferaft = require("@markwylde/liferaft");
const Log = require("@markwylde/liferaft/log");

const options = { "election min": "1 hour", "election max": "1 hour", Log, adapter: require("memdown") };
const nodes = ["a", "b", "c"].map((name) => new Liferaft(name, { ...options }));
const [a, b] = nodes;
const copy = (packet) => packet && JSON.parse(JSON.stringify(packet));
let partitioned = null;
let arrivals = Promise.resolve();

// Packets arrive one at a time, so that no race within a node is to blame.
function transmit(arrive) {
  arrivals = arrivals.then(async () => {
    arrive();
    for (let turns = 0; turns < 100; turns++) await nextTurn();
  });
}

for (const node of nodes) {
  node.committed = [];
  node.on("commit", (command) => node.committed.push(command));
  for (const peer of nodes) {
    node.join(peer.address, (packet, onReply) => {
      const reply = (answer) => transmit(() => onReply(undefined, copy(answer)));
      if (node !== partitioned && peer !== partitioned) transmit(() => peer.emit("data", copy(packet), reply));
    });
  }
}

async function until(condition) {
  for (let tries = 0; tries < 1000 && !condition(); tries++) await sleep(10);
  await arrivals;
}

async function elect(node) {
  await node.promote();
  await until(() => node.state === Liferaft.LEADER);
}

async function commit(leader, command) {
  await leader.command(command);
  await until(() => leader.committed.includes(command));
}

async function main() {
  partitioned = a;
  await elect(b);
  await commit(b, "first");
  await a.promote(); // in vain, but its term is now that of the others
  partitioned = null;
  await elect(a);
  await commit(a, "second");
  console.log(nodes.map((node) => `${node.address} has committed [${node.committed}]`).join("; "));
  process.exit(Number(a.committed[0] === "second" && b.committed[0] === "first"));
}

main();
