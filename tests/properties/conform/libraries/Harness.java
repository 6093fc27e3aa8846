import com.google.gson.*;
import java.io.*;
import java.util.*;

/** The conformance protocol, for the adapters in Java. */
class Harness {
    static final Gson JSON = new GsonBuilder().disableHtmlEscaping().create();
    static final PrintWriter OUTPUT = new PrintWriter(System.out, true);
    static String me;
    static long nowMs;

    interface Node {
        /** Handles an input of the harness, or one of the kind "packet". */
        void handle(String kind, JsonObject body) throws Exception;
    }

    static void run(Node node) throws Exception {
        var input = new BufferedReader(new InputStreamReader(System.in));
        for (String text; (text = input.readLine()) != null;) {
            var line = JsonParser.parseString(text).getAsJsonObject();
            var body = line.getAsJsonObject("body");
            me = line.get("dest").getAsString();
            nowMs = line.get("now_ms").getAsLong();
            node.handle(line.get("src").getAsString().equals("c1") ? body.get("type").getAsString() : "packet", body);
        }
        System.exit(0);
    }

    /** Writes a line. The fields are names and values in turn. */
    static void send(String dest, String type, Object... fields) {
        var body = new LinkedHashMap<Object, Object>(Map.of("type", type));
        for (int i = 0; i < fields.length; i += 2) body.put(fields[i], fields[i + 1]);
        OUTPUT.println("{\"src\":\"" + me + "\",\"dest\":\"" + dest + "\",\"body\":" + JSON.toJson(body) + "}");
    }

    static void tell(String type, Object... fields) {
        send("c1", type, fields);
    }

    static List<String> names(JsonElement array) {
        return List.of(JSON.fromJson(array, String[].class));
    }
}
