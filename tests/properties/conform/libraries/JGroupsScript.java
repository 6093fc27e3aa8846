import java.net.InetAddress;
import java.util.*;
import java.util.concurrent.*;
import org.jgroups.*;
import org.jgroups.protocols.*;
import org.jgroups.protocols.pbcast.*;
import org.jgroups.stack.Protocol;

/**
 * Shows two ways in which FLUSH does not give virtual synchrony, without vsync and without the adapter. In both, one
 * of four members fails, and the new view is slow to reach D. It exits with 1 if B and D then disagree on what they
 * have delivered in which view. All members are in this process. The argument is one of these:
 *
 * <p>"excluded": C fails. Its last message reaches only D, after the flush but before the new view.
 * <p>"coordinator": A fails. FLUSH lets C send as soon as C has the new view, and D delivers that in the old one.
 */
@SuppressWarnings("removal")
public class JGroupsScript {
    static final CompletableFuture<Message> late = new CompletableFuture<>();
    static volatile Address failed;

    static class Member implements Receiver {
        final List<String> events = new CopyOnWriteArrayList<>();
        final CompletableFuture<Void> delivered = new CompletableFuture<>(), installed = new CompletableFuture<>();
        final JChannel channel;

        Member(String name) throws Exception {
            var transport = new SHARED_LOOPBACK() {
                protected void startDiagnostics() {}
            };
            transport.setBindAddress(InetAddress.getLoopbackAddress()).setBundlerType("no-bundler");
            transport.setMessageProcessingPolicy("submit");
            var gms = new GMS().printLocalAddress(false).setViewAckCollectionTimeout(60_000);
            channel = new JChannel(transport, new SHARED_LOOPBACK_PING(), new Network(),
                    new NAKACK2().setDiscardDeliveredMsgs(false), new UNICAST3(), new STABLE(), gms, new FLUSH());
            channel.name(name).setReceiver(this).connect("group");
        }

        public void receive(Message message) {
            events.add("delivers " + message.getObject());
            delivered.complete(null);
        }

        public void viewAccepted(View view) {
            if (view.size() == 4) events.clear();
            events.add("installs " + view.getMembers());
            if (failed != null && !view.containsMember(failed)) installed.complete(null);
        }

        /** Drops what the failed member sends, and holds the new view back at D until D has delivered a message. */
        class Network extends Protocol {
            public Object up(Message message) {
                if (message.getSrc().equals(failed)) {
                    if (message instanceof ObjectMessage && channel.name().equals("D")) late.complete(message);
                    return null;
                }
                GMS.GmsHeader header = message.getHeader(new GMS().getId());
                boolean isView = header != null && header.getType() == GMS.GmsHeader.VIEW;
                if (isView && failed != null && channel.name().equals("D")) {
                    late.thenAcceptAsync(up_prot::up);
                    delivered.completeOnTimeout(null, 5, TimeUnit.SECONDS).join();
                }
                return up_prot.up(message);
            }
        }
    }

    public static void main(String[] arguments) throws Exception {
        java.util.logging.LogManager.getLogManager().reset();
        Member a = new Member("A"), b = new Member("B"), c = new Member("C"), d = new Member("D");
        if (arguments[0].equals("excluded")) {
            failed = c.channel.getAddress();
            c.channel.send(null, "m");
            late.join();
            a.channel.getProtocolStack().getTransport().up(new Event(Event.SUSPECT, failed));
        } else {
            failed = a.channel.getAddress();
            ForkJoinPool.commonPool().execute(
                    () -> b.channel.getProtocolStack().getTransport().up(new Event(Event.SUSPECT, failed)));
            c.installed.join();
            c.channel.send(null, "m");
            b.delivered.join();
        }
        CompletableFuture.allOf(b.installed, d.installed, d.delivered).join();
        System.out.println("B " + b.events + "\nD " + d.events);
        System.exit(b.events.equals(d.events) ? 0 : 1);
    }
}
