import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.nio.ByteBuffer;
import java.util.Arrays;
import java.util.List;
import java.util.concurrent.Callable;
import java.util.concurrent.Semaphore;
import java.util.concurrent.atomic.AtomicInteger;
import org.jgroups.*;
import org.jgroups.protocols.*;
import org.jgroups.protocols.pbcast.*;

/** The programs of member.py for JGroups, over TCP with SEQUENCER. The caller gives it a network namespace. */
public class Member {
    /** The compiler of the JVM needs this long. */
    static final int WARM_UP_MS = 15000;
    static final AtomicInteger delivered = new AtomicInteger(), timed = new AtomicInteger();
    /** This takes the place of UFC and MFC, with which three senders can stall. */
    static final Semaphore window = new Semaphore(2000);
    static JChannel group;

    public static void main(String[] argument) throws Exception {
        System.setProperty("java.net.preferIPv4Stack", "true");
        Thread.currentThread().setUncaughtExceptionHandler((thread, error) -> fail(error));
        beside(() -> { System.in.read(); Runtime.getRuntime().halt(0); return null; });
        var all = Arrays.stream(System.getenv("VSYNC_CLUSTER").split(",")).map(Member::address).toList();
        int me = all.indexOf(address(System.getenv("VSYNC_ADDRESS")));
        boolean isSteady = argument[0].equals("steady"), isLatency = argument[0].equals("latency");
        double[] took = new double[isLatency ? Integer.parseInt(argument[3]) : 0];
        group = channel(all, all.get(me)).setReceiver(new Receiver() {
            public void viewAccepted(org.jgroups.View view) {
                if (isSteady) System.out.println("view");
            }

            public void receive(Message message) {
                long sent = ByteBuffer.wrap(message.getArray()).getLong(message.getOffset());
                if (sent != 0) {
                    took[timed.get()] = (System.nanoTime() - sent) / 1e9;
                    timed.incrementAndGet();
                }
                if (isSteady) System.out.println(group.getView().getCoord().equals(group.getAddress()) ? 1 : 0);
                if (message.getSrc().equals(group.getAddress())) window.release();
                delivered.incrementAndGet();
            }
        });
        Thread.sleep(me == 2 ? 0 : 2000);  // so the sequencer is not the one that sends alone
        group.connect("g");
        while (group.getView().size() < all.size()) Thread.sleep(10);
        for (; isSteady; Thread.sleep(10)) multicast(64, 0);
        if (isLatency) latency(me == 0, Integer.parseInt(argument[2]), took);
        else flood(me < Integer.parseInt(argument[2]), Integer.parseInt(argument[3]), Integer.parseInt(argument[4]));
    }

    static void flood(boolean sends, int size, int seconds) throws Exception {
        if (sends) beside(() -> { for (;;) multicast(size, 0); });
        Thread.sleep(WARM_UP_MS);
        long began = System.nanoTime(), before = delivered.get();
        Thread.sleep(1000L * seconds);
        System.out.println((delivered.get() - before) * 1e9 / (System.nanoTime() - began));
    }

    static void latency(boolean sends, int size, double[] took) throws Exception {
        long warm = System.currentTimeMillis() + WARM_UP_MS;
        for (int sent = 0; timed.get() < took.length;) {
            boolean isWarm = System.currentTimeMillis() > warm;
            if (sends && sent == delivered.get() && timed.get() < took.length) {
                multicast(size, isWarm ? System.nanoTime() : 0);
                sent++;
            }
            Thread.sleep(!sends ? 100 : isWarm ? 2 : 0);
        }
        System.out.println(Arrays.toString(took));
    }

    static void multicast(int size, long time) throws Exception {
        window.acquire();
        group.send(new BytesMessage(null, ByteBuffer.allocate(size).putLong(time).array()));
    }

    static JChannel channel(List<InetSocketAddress> all, InetSocketAddress own) throws Exception {
        InetAddress host = own.getAddress();
        TCP transport = new TCP().setBindAddress(host).setBindPort(own.getPort()).setPortRange(0);
        transport.tcpNodelay(true);
        return new JChannel(
            transport, new TCPPING().setInitialHosts(all).setPortRange(0), new MERGE3(),
            new FD_SOCK2().setBindAddress(host), new FD_ALL3(), new VERIFY_SUSPECT2(),
            new NAKACK2().useMcastXmit(false), new UNICAST3(), new STABLE(),
            new GMS().printLocalAddress(false).setJoinTimeout(1000), new SEQUENCER(), new FRAG2());
    }

    static InetSocketAddress address(String text) {
        return new InetSocketAddress(text.split(":")[0], Integer.parseInt(text.split(":")[1]));
    }

    static void fail(Throwable error) {
        System.err.println(error);
        Runtime.getRuntime().halt(1);
    }

    static void beside(Callable<Void> work) {
        new Thread(() -> {
            try {
                work.call();
            } catch (Exception error) {
                fail(error);
            }
        }).start();
    }
}
