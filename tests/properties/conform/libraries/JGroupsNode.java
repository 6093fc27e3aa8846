import com.google.gson.JsonObject;
import java.io.*;
import java.net.InetAddress;
import java.util.*;
import java.util.concurrent.*;
import org.jgroups.*;
import org.jgroups.conf.ClassConfigurator;
import org.jgroups.protocols.*;
import org.jgroups.protocols.pbcast.*;
import org.jgroups.stack.*;
import org.jgroups.util.Digest;
import org.jgroups.util.Responses;
import org.jgroups.util.Util;

/**
 * Adapts JGroups to the levels up to "state", in real time. The harness is its network and its failure detector, so it
 * opens no socket. The argument "no-flush" takes FLUSH out of the stack.
 */
@SuppressWarnings("removal")
public class JGroupsNode extends Harness implements Receiver {
    final ExecutorService application = Executors.newSingleThreadExecutor();
    final ScheduledExecutorService detector = Executors.newSingleThreadScheduledExecutor();
    final Set<String> peers = new ConcurrentSkipListSet<>(), delivered = new ConcurrentSkipListSet<>();
    final Set<Address> suspects = ConcurrentHashMap.newKeySet();
    final Network network = new Network();
    final GMS gms = new GMS().printLocalAddress(false).setMaxJoinAttempts(0);
    final FLUSH flush = new FLUSH();
    final Object sending = new Object();
    boolean hasFlush, isBlocked;
    volatile boolean hasState, hasBegun;
    JChannel channel;

    public static void main(String[] arguments) throws Exception {
        var node = new JGroupsNode();
        node.hasFlush = !List.of(arguments).contains("no-flush");
        run(node::handle);
    }

    void handle(String kind, JsonObject body) throws Exception {
        // Nobody reads the packets of the first members while the harness starts the others.
        hasBegun = !kind.equals("init") || body.get("view").isJsonNull();
        switch (kind) {
            case "init" -> start(names(body.get("node_ids")), body.get("view").isJsonNull());
            case "packet" -> network.arrive(Base64.getDecoder().decode(body.get("message").getAsString()));
            case "multicast" -> application.submit(() -> multicast(body.get("message").getAsString()));
            case "suspect" -> {
                suspects.add(address(body.get("node").getAsString()));
                detector.execute(this::suspect);
            }
            case "trust" -> {
                var member = address(body.get("node").getAsString());
                suspects.remove(member);
                network.up(new Event(Event.UNSUSPECT, member));
            }
        }
    }

    void start(List<String> names, boolean isJoining) throws Exception {
        peers.addAll(names);
        var first = new View(address(names.get(0)), 1, names.stream().map(JGroupsNode::address).toList());
        var stack = new ArrayList<Protocol>(List.of(
                network.setBindAddress(InetAddress.getLoopbackAddress()),
                new Ping(first, isJoining),
                new MERGE3().setMinInterval(500).setMaxInterval(1000),
                new BARRIER(),
                // The survivors must be able to repeat the messages of a crashed sender.
                new NAKACK2().setDiscardDeliveredMsgs(false).setXmitInterval(100),
                new UNICAST3().setXmitInterval(100),
                new STABLE().setDesiredAverageGossip(500),
                gms,
                new STATE_TRANSFER()));
        if (hasFlush) stack.add(flush);
        channel = new JChannel(stack).name(me).addAddressGenerator(() -> address(me)).setReceiver(this);
        hasState = !isJoining;
        if (isJoining) application.submit(() -> channel.connect("group", null, 10_000));
        else channel.connect("group");
        detector.scheduleWithFixedDelay(this::suspect, 500, 500, TimeUnit.MILLISECONDS);
        tell("init_ok");
    }

    /** JGroups' own failure detectors also repeat a suspicion while the member is in the view. */
    void suspect() {
        if (gms.view() == null) return;
        var members = suspects.stream().filter(gms.view()::containsMember).toList();
        if (!members.isEmpty()) network.up(new Event(Event.SUSPECT, members));
    }

    /** The application must not send between block and unblock. */
    JChannel multicast(String message) throws Exception {
        synchronized (sending) {
            while (isBlocked) sending.wait();
            tell("multicast_ok", "message", message);
            return channel.send(null, message);
        }
    }

    public void block() { synchronized (sending) { isBlocked = true; } }
    public void unblock() { synchronized (sending) { isBlocked = false; sending.notifyAll(); } }

    public void receive(Message message) {
        delivered.add(message.getObject());
        tell("deliver", "message", message.getObject(), "sender", name(message.getSrc()));
    }

    public void viewAccepted(View view) {
        view.forEach(member -> peers.add(name(member)));
        if (view.getViewId().getId() > 1) {
            if (hasState) tell("install", "view", json(view));
        } else if (hasFlush) { // nobody has flushed for the first view, so nobody else would end that flush
            flush.up(new EmptyMessage().putHeader(flush.getId(), new FLUSH.FlushHeader(FLUSH.FlushHeader.STOP_FLUSH)));
        }
    }

    public void getState(OutputStream state) throws IOException {
        state.write(JSON.toJson(delivered).getBytes());
    }

    /** A joiner gets its first view before its state, and the harness wants both at once. */
    public void setState(InputStream state) throws IOException {
        delivered.addAll(List.of(JSON.fromJson(new String(state.readAllBytes()), String[].class)));
        tell("install", "view", json(gms.view()), "state", delivered);
        hasState = true;
    }

    class Ping extends PING {
        final View known;
        final boolean isJoining;

        Ping(View known, boolean isJoining) {
            this.known = known;
            this.isJoining = isJoining;
            setId(ClassConfigurator.getProtocolId(PING.class));
        }

        /** A first member gets the answer to its join at once. A joiner that hears nobody must not create a group. */
        public void findMembers(List<Address> members, boolean isFirstSearch, Responses responses) {
            if (isFirstSearch && !isJoining) {
                var nothingSent = new Digest(known.getMembersRaw(), new long[2 * known.size()]);
                gms.getImpl().handleJoinResponse(new JoinRsp(known, nothingSent));
                return;
            }
            if (isFirstSearch) responses.addResponse(new PingData(known.getCoord(), false), false);
            super.findMembers(members, isFirstSearch, responses);
        }
    }

    class Network extends TP {
        protected void _send(Message message, Address dest) {
            try {
                var bytes = Base64.getEncoder().encodeToString(Util.messageToByteBuffer(message).getBytes());
                for (var peer : dest == null ? peers : Set.of(name(dest)))
                    if (hasBegun && !peer.equals(me))
                        send(peer, kind(message), "headers", message.printHeaders(), "message", bytes);
            } catch (Exception error) {
                throw new IllegalStateException(error);
            }
        }

        void arrive(byte[] bytes) throws Exception {
            var message = Util.messageFromByteBuffer(bytes, 0, bytes.length, msg_factory);
            peers.add(name(message.getSrc()));
            msg_processing_policy.process(message, message.isFlagSet(Message.Flag.OOB));
        }

        protected void startDiagnostics() {}
        protected PhysicalAddress getPhysicalAddress() { return new IpAddress(bind_addr, number(me)); }
        public void sendUnicast(PhysicalAddress dest, byte[] bytes, int offset, int length) {} // _send replaces it
        public boolean supportsMulticasting() { return true; }
        public String getInfo() { return me; }
    }

    /** Names a packet after the highest protocol that has put a header on it. */
    String kind(Message message) {
        var layers = channel.getProtocolStack().getProtocols().stream();
        return layers.filter(layer -> message.getHeaders().containsKey(layer.getId())).findFirst().get().getName();
    }

    static int number(String name) { return Integer.parseInt(name.substring(1)); }
    static Address address(String name) { return new org.jgroups.util.UUID(0, number(name)); }
    static String name(Address address) { return "n" + ((org.jgroups.util.UUID) address).getLeastSignificantBits(); }

    static Map<String, Object> json(View view) {
        var members = view.getMembers().stream().map(JGroupsNode::name).toList();
        return Map.of("id", view.getViewId().getId(), "members", members);
    }
}
