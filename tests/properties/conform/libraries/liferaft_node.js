// Adapts @markwylde/liferaft to the level "log". It only translates: it repeats no request, and drops no duplicate.
// The library keeps its own log, in memdown as its tests do. Its transport has requests and replies.

const readline = require("node:readline");
const { setImmediate: nextTurn } = require("node:timers/promises");

let me, now, raft, applied, timers, replies, lastId;
let outputs = "";
const send = (dest, body) => (outputs += JSON.stringify({ src: me, dest, body }) + "\n");
const tell = (type, fields) => send("c1", { type, ...fields });

// The library's timers run on the harness's clock.
globalThis.setTimeout = (callback, ms) => {
  const timer = { callback, due: now + ms };
  timers.add(timer);
  return timer;
};
globalThis.clearTimeout = (timer) => timers.delete(timer);

// Its log is asynchronous, and a step lasts until that has nothing left to do.
let pending = 0;
globalThis.setImmediate = async (callback) => {
  pending++;
  await nextTurn();
  pending--;
  callback();
};

const Liferaft = require("@markwylde/liferaft");
const Log = require("@markwylde/liferaft/log");
const options = { heartbeat: 100, "election min": 500, "election max": 1000, Log, adapter: require("memdown") };

function start({ node_id, node_ids, seed }) {
  [me, applied, timers, replies, lastId] = [node_id, 0, new Set(), new Map(), 0];
  tell("features", { features: ["reset"] });
  Math.random = () => (seed = (seed * 48271) % 2147483647) / 2147483647;
  raft = new Liferaft(me, { ...options });
  for (const peer of node_ids) {
    raft.join(peer, (packet, onReply) => {
      replies.set(++lastId, onReply);
      send(peer, { type: packet.type, id: lastId, packet });
    });
  }
  raft.on("commit", (entry) => {
    tell("apply", { entry, index: ++applied });
    tell("ok", { id: entry });
  });
}

function receive(source, { id, reply_to, packet }) {
  if (id) {
    raft.emit("data", packet, (reply) => reply && send(source, { type: reply.type, reply_to: id, packet: reply }));
  } else {
    // A call has one reply, even if the network duplicates a packet.
    replies.get(reply_to)?.(undefined, packet);
    replies.delete(reply_to);
  }
}

function step({ src, body }) {
  if (src !== "c1") {
    receive(src, body);
  } else if (body.type === "init") {
    start(body);
  } else if (body.type === "timer") {
    for (const timer of timers) {
      if (timer.due <= now && timers.delete(timer)) timer.callback();
    }
  } else if (body.type === "propose") {
    raft.command(body.id).catch((error) => {
      if (error.message !== "NOTLEADER") throw error;
      tell("refused", { id: body.id });
    });
  }
}

async function main() {
  for await (const text of readline.createInterface({ input: process.stdin })) {
    const line = JSON.parse(text);
    now = line.now_ms;
    step(line);
    do await nextTurn();
    while (pending);
    const due = Math.min(...[...timers].map((timer) => timer.due));
    if (timers.size) tell("set_timer", { timer: "next", after_ms: Math.max(due - now, 1) });
    tell(line.src === "c1" && line.body.type === "init" ? "init_ok" : "done");
    process.stdout.write(outputs);
    outputs = "";
  }
}

main();
