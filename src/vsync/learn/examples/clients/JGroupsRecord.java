import java.time.Instant;
import java.util.stream.Collectors;
import org.jgroups.*;

/**
 * A member of a JGroups 5 cluster that prints what `vsync import jgroups` reads.
 *
 * <pre>java -cp jgroups.jar JGroupsRecord.java STACK.xml NAME SECONDS MILLISECONDS_APART > node1.log</pre>
 *
 * To record a program of your own, copy the four calls of `note`. Give each start of a member a new name.
 */
public class JGroupsRecord implements Receiver {
    static void note(String what) {
        System.out.println(Instant.now() + " vsync: " + what);
    }

    public void viewAccepted(View view) {
        var members = view.getMembers().stream().map(String::valueOf).collect(Collectors.joining(" "));
        note("view " + view.getViewId().getId() + " " + members);
    }

    public void receive(Message message) {
        note("deliver " + message.getObject());
    }

    public static void main(String[] word) throws Exception {
        if (word.length != 4) throw new IllegalArgumentException("usage: JGroupsRecord STACK.xml NAME SECONDS MILLISECONDS_APART");
        try (var channel = new JChannel(word[0]).name(word[1]).setReceiver(new JGroupsRecord())) {
            note("me " + word[1]);
            channel.connect("vsync");
            String order = channel.getProtocolStack().findProtocol("SEQUENCER") == null ? "" : " abcast";
            var end = Instant.now().plusSeconds(Long.parseLong(word[2]));
            for (int number = 1; Instant.now().isBefore(end); number++) {
                note("send " + number + order);
                channel.send(new ObjectMessage(null, word[1] + " " + number));
                Thread.sleep(Long.parseLong(word[3]));
            }
        }
    }
}
