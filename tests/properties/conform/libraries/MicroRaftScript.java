// In MicroRaft 0.9, two of three nodes can fail to elect a leader for ever. This needs no vsync, and exits with 1 if so.
//
// One has the higher term, and the other the longer log. Each refuses the other's pre-vote, and the one with the longer
// log does not take the higher term from that refusal. The nodes have the default configuration, and a virtual clock.

import io.microraft.*;
import io.microraft.executor.RaftNodeExecutor;
import io.microraft.model.log.*;
import io.microraft.model.message.*;
import io.microraft.model.persistence.*;
import io.microraft.persistence.*;
import io.microraft.statemachine.StateMachine;
import io.microraft.transport.Transport;
import java.time.*;
import java.util.*;
import java.util.concurrent.TimeUnit;
import java.util.function.*;

public class MicroRaftScript extends Clock implements RaftNodeExecutor, Transport, StateMachine {
    record Endpoint(String getId) implements RaftEndpoint {}
    record Task(long atMs, long number, Runnable work) {}

    static final Queue<Task> tasks = new PriorityQueue<>(Comparator.comparing(Task::atMs).thenComparing(Task::number));
    static final Map<RaftEndpoint, RaftNode> nodes = new HashMap<>();
    static BiPredicate<RaftEndpoint, RaftMessage> arrives;
    static final Map<RaftEndpoint, Disk> disks = new HashMap<>();
    static long nowMs = 1_000_000, taskCount;

    public static void main(String[] arguments) {
        System.setProperty("org.slf4j.simpleLogger.defaultLogLevel", "off");
        var members = List.<RaftEndpoint>of(new Endpoint("a"), new Endpoint("b"), new Endpoint("c"));
        for (var member : members) {
            disks.put(member, new Disk());
            start(member, RaftNode.newBuilder().setLocalEndpoint(member).setInitialGroupMembers(members));
        }
        letTimePass(30, (to, message) -> true);
        var leader = nodes.get(members.get(0)).getTerm().getLeaderEndpoint();
        var followers = members.stream().filter(member -> !member.equals(leader)).toList();
        RaftEndpoint higher = followers.get(0), longer = followers.get(1);

        // One follower wins a pre-vote, and then campaigns unheard. The others elect a leader, which appends an entry.
        letTimePass(30, (to, message) -> message instanceof PreVoteRequest
                || message instanceof PreVoteResponse && to.equals(higher));
        letTimePass(60, without(higher));
        // The third node is gone, and the candidate restarts, so that it begins with pre-votes again.
        nodes.get(higher).terminate();
        letTimePass(30, (to, message) -> false); // a leader would learn the term from the replies to its heartbeats
        start(higher, RaftNode.newBuilder().setRestoredState(disks.get(higher).restored()));
        letTimePass(600, without(leader));

        for (var member : followers) System.out.println(nodes.get(member).getTerm());
        System.exit(nodes.get(longer).getTerm().getLeaderEndpoint() == null ? 1 : 0);
    }

    static void start(RaftEndpoint member, RaftNode.RaftNodeBuilder builder) {
        var host = new MicroRaftScript();
        builder.setGroupId("group").setStore(disks.get(member)).setRandom(new Random(nodes.size()));
        nodes.put(member, builder.setExecutor(host).setTransport(host).setStateMachine(host).setClock(host).build());
        nodes.get(member).start();
    }

    static class Disk extends NopRaftStore {
        RaftEndpointPersistentState endpoint;
        RaftGroupMembersView members;
        RaftTermPersistentState term;
        final List<LogEntry> entries = new ArrayList<>();

        public void persistAndFlushLocalEndpoint(RaftEndpointPersistentState given) { endpoint = given; }
        public void persistAndFlushInitialGroupMembers(RaftGroupMembersView given) { members = given; }
        public void persistAndFlushTerm(RaftTermPersistentState given) { term = given; }
        public void persistLogEntries(List<LogEntry> given) { entries.addAll(given); }

        RestoredRaftState restored() { return new RestoredRaftState(endpoint, members, term, null, List.copyOf(entries)); }
    }

    static BiPredicate<RaftEndpoint, RaftMessage> without(RaftEndpoint node) {
        return (to, message) -> !to.equals(node) && !message.getSender().equals(node);
    }

    static void letTimePass(int seconds, BiPredicate<RaftEndpoint, RaftMessage> network) {
        arrives = network;
        for (long endMs = nowMs + 1000L * seconds; tasks.element().atMs() < endMs; ) {
            nowMs = tasks.element().atMs();
            tasks.remove().work().run();
        }
    }

    public void execute(Runnable task) { schedule(task, 0, TimeUnit.SECONDS); }
    public void submit(Runnable task) { execute(task); }
    public void schedule(Runnable task, long delay, TimeUnit unit) {
        tasks.add(new Task(nowMs + unit.toMillis(delay), taskCount++, task));
    }

    public boolean isReachable(RaftEndpoint endpoint) { return true; }
    public void send(RaftEndpoint target, RaftMessage message) {
        if (arrives.test(target, message)) schedule(() -> nodes.get(target).handle(message), 1, TimeUnit.MILLISECONDS);
    }

    public Object getNewTermOperation() { return "new term"; }
    public Object runOperation(long index, Object operation) { return operation; }
    public void takeSnapshot(long index, Consumer<Object> chunks) {}
    public void installSnapshot(long index, List<Object> chunks) {}

    public Instant instant() { return Instant.ofEpochMilli(nowMs); }
    public ZoneId getZone() { return ZoneOffset.UTC; }
    public Clock withZone(ZoneId zone) { return this; }
}
