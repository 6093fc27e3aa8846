import static io.microraft.MembershipChangeMode.*;
import static io.microraft.QueryPolicy.LINEARIZABLE;

import com.google.gson.*;
import com.google.gson.reflect.TypeToken;
import io.microraft.*;
import io.microraft.exception.*;
import io.microraft.executor.RaftNodeExecutor;
import io.microraft.model.groupop.UpdateRaftGroupMembersOp;
import io.microraft.model.impl.DefaultRaftModelFactory;
import io.microraft.model.impl.log.*;
import io.microraft.model.log.*;
import io.microraft.model.message.RaftMessage;
import io.microraft.model.persistence.*;
import io.microraft.persistence.*;
import io.microraft.statemachine.StateMachine;
import io.microraft.transport.Transport;
import java.lang.reflect.Type;
import java.time.*;
import java.util.*;
import java.util.concurrent.*;
import java.util.function.Consumer;

/** Adapts MicroRaft to the level "log", with an executor, a clock and a transport that need no threads. */
public class MicroRaftNode extends Harness implements RaftNodeExecutor, Transport, StateMachine {
    record Endpoint(String getId) implements RaftEndpoint {}

    static final String READ = "read", NEW_TERM = "new term";
    static MicroRaftNode node;

    final Queue<Runnable> tasks = new ArrayDeque<>();
    final Map<String, Runnable> timers = new HashMap<>();
    final List<String> list = new ArrayList<>();
    final JsonObject init;
    final Disk disk;
    int timerCount;
    RaftNode raft;

    public static void main(String[] arguments) throws Exception {
        System.setProperty("org.slf4j.simpleLogger.defaultLogLevel", "error");
        run((kind, body) -> {
            if (kind.equals("init")) {
                tell("features", "features", List.of("reset", "restart", "read", "compact", "membership"));
                node = new MicroRaftNode(body);
            }
            node.handle(kind, body);
            while (!node.tasks.isEmpty()) node.tasks.remove().run();
            tell(kind.equals("init") ? "init_ok" : "done");
        });
    }

    MicroRaftNode(JsonObject init) {
        this.init = init;
        disk = MODEL.fromJson(init.getAsJsonObject("stored").get("disk"), Disk.class);
        if (canRestore() || !init.get("joining").getAsBoolean()) start(init.get("node_ids"));
    }

    boolean canRestore() {
        return disk != null && disk.members != null;
    }

    void start(JsonElement firstMembers) {
        var config = RaftConfig.newBuilder().setLeaderElectionTimeoutMillis(300).setLeaderHeartbeatPeriodSecs(1)
                .setLeaderHeartbeatTimeoutSecs(2).setCommitCountToTakeSnapshot(20).setMaxPendingLogEntryCount(100);
        var builder = RaftNode.newBuilder().setGroupId("group").setConfig(config.build())
                .setExecutor(this).setTransport(this).setStateMachine(this).setClock(new VirtualClock())
                .setRandom(new Random(init.get("seed").getAsLong()));
        if (canRestore()) {
            builder.setStore(disk).setRestoredState(disk.restored());
        } else {
            var members = names(firstMembers).stream().<RaftEndpoint>map(Endpoint::new).toList();
            builder.setStore(new Disk()).setLocalEndpoint(new Endpoint(me)).setInitialGroupMembers(members);
        }
        raft = builder.build();
        raft.start();
    }

    void handle(String kind, JsonObject body) throws Exception {
        // A new node must be told the members with which the cluster began. It learns them from its first packet.
        if (raft == null && kind.equals("packet")) start(body.get("first"));
        if (raft == null) return;
        switch (kind) {
            case "packet" -> {
                var type = Class.forName("io.microraft.model.message." + body.get("type").getAsString());
                raft.handle((RaftMessage) MODEL.fromJson(body.get("message"), type));
            }
            case "timer" -> execute(timers.remove(body.get("timer").getAsString()));
            case "propose" -> answer(body, "index", raft.replicate(body.get("id").getAsString()));
            case "read" -> answer(body, "entries", raft.query(READ, LINEARIZABLE, Optional.empty(), Optional.empty()));
            case "compact" -> raft.takeSnapshot();
            case "add_node", "remove_node" -> {
                var mode = kind.equals("add_node") ? ADD_OR_PROMOTE_TO_FOLLOWER : REMOVE_MEMBER;
                var member = new Endpoint(body.get("node").getAsString());
                answer(body, null, raft.changeMembership(member, mode, raft.getCommittedMembers().getLogIndex()));
            }
        }
    }

    /** The library's manual says that a request can be retried after these two errors. */
    <T> void answer(JsonObject request, String field, CompletableFuture<Ordered<T>> future) {
        future.whenComplete((result, error) -> {
            if (error instanceof NotLeaderException || error instanceof CannotReplicateException)
                tell("refused", "id", request.get("id"), "reason", error.getClass().getSimpleName());
            else if (error == null && field == null) tell("ok", "id", request.get("id"));
            else if (error == null) tell("ok", "id", request.get("id"), field, result.getResult());
        });
    }

    public void execute(Runnable task) { tasks.add(task); }
    public void submit(Runnable task) { tasks.add(task); }
    public void schedule(Runnable task, long delay, TimeUnit unit) {
        var name = task.getClass().getSimpleName() + " " + ++timerCount;
        timers.put(name, task);
        tell("set_timer", "timer", name, "after_ms", unit.toMillis(delay));
    }

    public boolean isReachable(RaftEndpoint endpoint) { return true; }
    public void send(RaftEndpoint target, RaftMessage message) {
        var type = message.getClass().getInterfaces()[0].getSimpleName();
        var first = raft.getInitialMembers().getMembers();
        send((String) target.getId(), type, "message", MODEL.toJsonTree(message), "first", MODEL.toJsonTree(first));
    }

    public Object getNewTermOperation() { return NEW_TERM; }
    public Object runOperation(long index, Object operation) {
        if (operation.equals(READ) || operation.equals(NEW_TERM)) return List.copyOf(list);
        list.add((String) operation);
        tell("apply", "entry", operation, "index", list.size());
        return list.size();
    }
    public void takeSnapshot(long index, Consumer<Object> chunks) {
        chunks.accept(List.copyOf(list.subList(0, list.size() / 2)));
        chunks.accept(List.copyOf(list.subList(list.size() / 2, list.size())));
    }
    public void installSnapshot(long index, List<Object> chunks) {
        list.clear();
        for (var chunk : chunks) for (var entry : (List<?>) chunk) list.add((String) entry);
        tell("snapshot", "entries", list);
    }

    static class VirtualClock extends Clock {
        public Instant instant() { return Instant.EPOCH.plus(Duration.ofDays(1)).plusMillis(nowMs); }
        public ZoneId getZone() { return ZoneOffset.UTC; }
        public Clock withZone(ZoneId zone) { return this; }
    }

    /** A crash loses what was not flushed. */
    static class Disk implements RaftStore {
        RaftEndpointPersistentState endpoint;
        RaftGroupMembersView members;
        RaftTermPersistentState term = new DefaultRaftModelFactory().createRaftTermPersistentStateBuilder().build();
        List<LogEntry> entries = new ArrayList<>();
        TreeMap<Long, TreeMap<Integer, SnapshotChunk>> snapshots = new TreeMap<>();

        public void persistAndFlushLocalEndpoint(RaftEndpointPersistentState given) { endpoint = given; flush(); }
        public void persistAndFlushInitialGroupMembers(RaftGroupMembersView given) { members = given; flush(); }
        public void persistAndFlushTerm(RaftTermPersistentState given) { term = given; flush(); }
        public void persistLogEntries(List<LogEntry> given) { entries.addAll(given); }
        public void truncateLogEntriesFrom(long index) { entries.removeIf(entry -> entry.getIndex() >= index); }
        public void truncateLogEntriesUntil(long index) {
            entries.removeIf(entry -> entry.getIndex() <= index);
            snapshots.headMap(index).clear();
        }
        public void persistSnapshotChunk(SnapshotChunk chunk) {
            var chunks = snapshots.computeIfAbsent(chunk.getIndex(), index -> new TreeMap<>());
            chunks.put(chunk.getSnapshotChunkIndex(), chunk);
        }
        public void deleteSnapshotChunks(long index, int count) { snapshots.remove(index); }
        public void flush() { tell("store", "values", Map.of("disk", MODEL.toJsonTree(this))); }

        RestoredRaftState restored() {
            snapshots.values().removeIf(each -> each.size() < each.firstEntry().getValue().getSnapshotChunkCount());
            if (snapshots.isEmpty()) return new RestoredRaftState(endpoint, members, term, null, entries);
            var chunks = List.copyOf(snapshots.lastEntry().getValue().values());
            var first = chunks.get(0);
            var snapshot = new DefaultSnapshotEntryOrBuilder().setIndex(first.getIndex()).setTerm(first.getTerm())
                    .setGroupMembersView(first.getGroupMembersView()).setSnapshotChunks(chunks).build();
            return new RestoredRaftState(endpoint, members, term, snapshot, entries);
        }
    }

    /** The library leaves serialization to its user. This reads each of its interfaces as the default class. */
    static class Defaults implements TypeAdapterFactory {
        @SuppressWarnings("unchecked")
        public <T> TypeAdapter<T> create(Gson gson, TypeToken<T> type) {
            var name = type.getRawType().getName();
            var byDefault = name.replaceFirst("model\\.(\\w+)\\.(\\w+)$", "model.impl.$1.Default$2OrBuilder");
            try {
                return name.equals(byDefault) ? null : (TypeAdapter<T>) gson.getAdapter(Class.forName(byDefault));
            } catch (ClassNotFoundException error) {
                throw new IllegalStateException(error);
            }
        }
    }

    static LogEntry entry(JsonElement json, Type type, JsonDeserializationContext context) {
        DefaultLogEntryOrBuilder entry = context.deserialize(json, DefaultLogEntryOrBuilder.class);
        var operation = json.getAsJsonObject().get("operation");
        if (operation.isJsonObject())
            entry.setOperation(context.deserialize(operation, UpdateRaftGroupMembersOp.class));
        return entry.build();
    }

    static final Gson MODEL = new GsonBuilder().registerTypeAdapterFactory(new Defaults())
            .registerTypeAdapter(LogEntry.class, (JsonDeserializer<?>) MicroRaftNode::entry)
            .registerTypeAdapter(RaftEndpoint.class, (JsonDeserializer<?>) (j, t, c) -> new Endpoint(j.getAsString()))
            .registerTypeAdapter(Endpoint.class, (JsonSerializer<Endpoint>) (e, t, c) -> new JsonPrimitive(e.getId()))
            .create();
}
