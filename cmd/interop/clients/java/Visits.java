import java.io.BufferedReader;
import java.io.IOException;
import java.io.InputStreamReader;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Properties;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.serialization.Serdes;
import org.apache.kafka.streams.CloseOptions;
import org.apache.kafka.streams.KafkaStreams;
import org.apache.kafka.streams.StoreQueryParameters;
import org.apache.kafka.streams.StreamsBuilder;
import org.apache.kafka.streams.kstream.Materialized;
import org.apache.kafka.streams.processor.StateRestoreListener;
import org.apache.kafka.streams.state.QueryableStoreTypes;

/**
 * A Kafka Streams application that counts each address's requests since its last 404 response, in a RocksDB store.
 *
 * <p>Its argument is a properties file. It prints "restored N" for each restored partition of the changelog. When it
 * reads a line from standard input, it prints "count ADDRESS N" for each key of the store and exits.
 */
public final class Visits implements StateRestoreListener {
    private static final String STORE = "counts";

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
        streams.setUncaughtExceptionHandler(error -> {
            error.printStackTrace();
            Runtime.getRuntime().halt(1);
            return null;
        });
        streams.start();
        new BufferedReader(new InputStreamReader(System.in, StandardCharsets.UTF_8)).readLine();
        var store = streams.store(StoreQueryParameters.fromNameAndType(STORE, QueryableStoreTypes.keyValueStore()));
        try (var all = store.all()) {
            all.forEachRemaining(entry -> System.out.println("count " + entry.key + " " + entry.value));
        }
        streams.close(CloseOptions.groupMembershipOperation(CloseOptions.GroupMembershipOperation.LEAVE_GROUP));
    }

    /** Returns the new count. Null deletes the key, and writes a tombstone to the changelog. */
    private static String count(String address, String line, String count) {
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
