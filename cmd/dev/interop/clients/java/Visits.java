import com.sun.net.httpserver.HttpExchange;
import com.sun.net.httpserver.HttpServer;
import java.io.BufferedReader;
import java.io.IOException;
import java.io.InputStreamReader;
import java.net.InetSocketAddress;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Properties;
import java.util.function.UnaryOperator;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.serialization.Serdes;
import org.apache.kafka.common.serialization.StringSerializer;
import org.apache.kafka.streams.CloseOptions;
import org.apache.kafka.streams.KafkaStreams;
import org.apache.kafka.streams.StoreQueryParameters;
import org.apache.kafka.streams.StreamsBuilder;
import org.apache.kafka.streams.errors.StreamsUncaughtExceptionHandler.StreamThreadExceptionResponse;
import org.apache.kafka.streams.kstream.Materialized;
import org.apache.kafka.streams.processor.StateRestoreListener;
import org.apache.kafka.streams.state.HostInfo;
import org.apache.kafka.streams.state.QueryableStoreTypes;

/**
 * A Kafka Streams application that counts each address's requests since its last 404 response, in a
 * RocksDB store.
 *
 * <p>Its argument is a properties file. It prints "restored N" for each restored partition of the
 * changelog, and "state S" for each change of its state. It exits after one command from standard
 * input:
 *
 * <ul>
 *   <li>"dump" prints "count ADDRESS N" for each key of the store, and leaves the group.
 *   <li>"leave" leaves the group.
 *   <li>"close" closes in the default way, in which a static member keeps its tasks.
 * </ul>
 *
 * <p>At the record "poison", it prints "poisoned" and asks all instances to stop.
 *
 * <p>With application.server, it answers HTTP requests there. /active returns the counts of its
 * active tasks, and /all adds those of its standbys. /where takes a key per line, and returns "KEY
 * ACTIVE STANDBY..." with the servers of each.
 */
public final class Visits implements StateRestoreListener {
    private static final String STORE = "counts";
    private static volatile boolean poisoned;

    public static void main(String[] args) throws IOException {
        var config = new Properties();
        try (var file = Files.newBufferedReader(Path.of(args[0]))) {
            config.load(file);
        }
        config.put("default.key.serde", Serdes.StringSerde.class);
        config.put("default.value.serde", Serdes.StringSerde.class);
        var builder = new StreamsBuilder();
        builder.<String, String>stream("access-log").groupByKey()
            .aggregate(() -> "0", Visits::count, Materialized.as(STORE));
        var streams = new KafkaStreams(builder.build(), config);
        streams.setGlobalStateRestoreListener(new Visits());
        streams.setStateListener((state, before) -> System.out.println("state " + state));
        streams.setUncaughtExceptionHandler(error -> {
            error.printStackTrace();
            if (!poisoned) {
                Runtime.getRuntime().halt(1);
            }
            return StreamThreadExceptionResponse.SHUTDOWN_APPLICATION;
        });
        if (config.containsKey("application.server")) {
            serve(streams, HostInfo.buildFromEndpoint(config.getProperty("application.server")));
        }
        streams.start();
        var command = new BufferedReader(new InputStreamReader(System.in, StandardCharsets.UTF_8)).readLine();
        if ("dump".equals(command)) {
            System.out.print(counts(streams, false));
        }
        if ("close".equals(command)) {
            streams.close();
        } else {
            streams.close(CloseOptions.groupMembershipOperation(CloseOptions.GroupMembershipOperation.LEAVE_GROUP));
        }
        System.exit(0);
    }

    private static String counts(KafkaStreams streams, boolean standbys) {
        var query = StoreQueryParameters.fromNameAndType(STORE, QueryableStoreTypes.<String, String>keyValueStore());
        var text = new StringBuilder();
        try (var all = streams.store(standbys ? query.enableStaleStores() : query).all()) {
            all.forEachRemaining(entry -> text.append("count " + entry.key + " " + entry.value + "\n"));
        }
        return text.toString();
    }

    private static String where(KafkaStreams streams, String keys) {
        var text = new StringBuilder();
        keys.lines().forEach(key -> {
            var at = streams.queryMetadataForKey(STORE, key, new StringSerializer());
            text.append(key + " " + at.activeHost().host() + ":" + at.activeHost().port());
            at.standbyHosts().forEach(standby -> text.append(" " + standby.host() + ":" + standby.port()));
            text.append("\n");
        });
        return text.toString();
    }

    private static void serve(KafkaStreams streams, HostInfo self) throws IOException {
        var server = HttpServer.create(new InetSocketAddress(self.host(), self.port()), 0);
        server.createContext("/active", exchange -> answer(exchange, body -> counts(streams, false)));
        server.createContext("/all", exchange -> answer(exchange, body -> counts(streams, true)));
        server.createContext("/where", exchange -> answer(exchange, body -> where(streams, body)));
        server.start();
    }

    private static void answer(HttpExchange exchange, UnaryOperator<String> handler) throws IOException {
        var status = 200;
        String text;
        try {
            text = handler.apply(new String(exchange.getRequestBody().readAllBytes(), StandardCharsets.UTF_8));
        } catch (RuntimeException error) { // Stores are unavailable during a rebalance.
            status = 503;
            text = error.toString();
        }
        exchange.sendResponseHeaders(status, 0);
        try (var body = exchange.getResponseBody()) {
            body.write(text.getBytes(StandardCharsets.UTF_8));
        }
    }

    /** Returns the new count. Null deletes the key, and writes a tombstone to the changelog. */
    private static String count(String address, String line, String count) {
        if (line.equals("poison")) {
            poisoned = true;
            System.out.println("poisoned");
            throw new IllegalArgumentException(line);
        }
        return line.contains("\" 404 ") ? null : Integer.toString(Integer.parseInt(count) + 1);
    }

    @Override
    public void onRestoreStart(TopicPartition partition, String store, long start, long end) {}

    @Override
    public void onBatchRestored(TopicPartition partition, String store, long end, long records) {}

    @Override
    public void onRestoreEnd(TopicPartition partition, String store, long records) {
        System.out.println("restored " + records);
    }
}
