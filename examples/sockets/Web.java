import com.sun.net.httpserver.HttpServer;
import java.net.*;
import java.net.http.*;
import java.time.Duration;
import java.util.*;
import java.util.concurrent.*;
import java.util.regex.*;

/** A broadcast node with HTTP. With any argument it gives a request up after its first timeout. */
public class Web {
    static final HttpClient client = HttpClient.newBuilder().version(HttpClient.Version.HTTP_1_1).build();
    static final Set<Long> values = new ConcurrentSkipListSet<>();

    public static void main(String[] args) throws Exception {
        var server = HttpServer.create(new InetSocketAddress(8000), 0);
        server.setExecutor(Executors.newCachedThreadPool());
        server.createContext("/", exchange -> {
            values.add(Long.valueOf(new String(exchange.getRequestBody().readAllBytes())));
            exchange.sendResponseHeaders(204, -1);
        });
        server.start();
        var peers = new TreeSet<String>();
        for (var lines = new Scanner(System.in); lines.hasNextLine(); ) {
            String line = lines.nextLine(), type = field(line, "type"), me = field(line, "dest");
            if (type.equals("init")) {
                Pattern.compile("n\\d+").matcher(line).results().forEach(name -> peers.add(name.group()));
                peers.remove(me);
            } else if (type.equals("broadcast")) {
                values.add(Long.valueOf(field(line, "message")));
                peers.forEach(peer -> post(peer, field(line, "message"), args.length == 0));
            }
            System.out.printf("{\"src\":\"%s\",\"dest\":\"%s\",\"body\":{\"type\":\"%s_ok\",\"in_reply_to\":%s%s}}%n",
                me, field(line, "src"), type, field(line, "msg_id"), type.equals("read") ? ",\"messages\":" + values : "");
        }
    }

    static void post(String peer, String value, boolean retries) {
        var request = HttpRequest.newBuilder(URI.create("http://" + peer + ":8000"))
            .timeout(Duration.ofSeconds(1)).POST(HttpRequest.BodyPublishers.ofString(value)).build();
        client.sendAsync(request, HttpResponse.BodyHandlers.discarding()).whenComplete((response, error) -> {
            if (error != null && retries) post(peer, value, true);
        });
    }

    static String field(String json, String key) {
        return Pattern.compile("\"" + key + "\":\"?(\\w+)").matcher(json).results().findFirst().orElseThrow().group(1);
    }
}
