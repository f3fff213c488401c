import java.io.BufferedOutputStream;
import java.io.BufferedReader;
import java.io.DataOutputStream;
import java.io.InputStreamReader;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.time.Instant;
import java.time.temporal.ChronoUnit;
import java.util.ArrayList;
import java.util.HexFormat;
import java.util.List;
import java.util.Map;
import java.util.concurrent.Future;
import org.apache.kafka.clients.consumer.KafkaShareConsumer;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.serialization.ByteArrayDeserializer;
import org.apache.kafka.common.serialization.ByteArraySerializer;

/**
 * Kafka's clients with their default settings. With the arguments SEEDS TOPIC it produces. Without
 * arguments, each line "SEEDS QUEUE" on standard input starts a consumer, and the next stops it.
 */
public class ScheduledClients {
    static final BufferedReader input = new BufferedReader(new InputStreamReader(System.in));
    static final DataOutputStream output = new DataOutputStream(new BufferedOutputStream(System.out));

    public static void main(String[] args) throws Exception {
        System.setOut(System.err); // Keeps logs out of the binary output.
        if (args.length == 2) {
            produce(args[0], args[1]);
            return;
        }
        for (String line; (line = input.readLine()) != null; input.readLine()) {
            consume(line.split(" ")[0], line.split(" ")[1]);
        }
    }

    /** Sends a record for each line "TIMESTAMP HEX_VALUE". */
    static void produce(String seeds, String topic) throws Exception {
        Map<String, Object> settings = Map.of("bootstrap.servers", seeds);
        try (var producer = new KafkaProducer<>(settings, new ByteArraySerializer(), new ByteArraySerializer())) {
            var sent = new ArrayList<Future<?>>();
            for (String line; (line = input.readLine()) != null; ) {
                var words = line.split(" ");
                var value = HexFormat.of().parseHex(words[1]);
                sent.add(producer.send(new ProducerRecord<>(topic, null, Long.valueOf(words[0]), null, value)));
            }
            for (var result : sent) {
                result.get();
            }
        }
    }

    /** Writes each record's number and arrival in microseconds, then -1 and the bytes read. */
    static void consume(String seeds, String queue) throws Exception {
        Map<String, Object> settings = Map.of("bootstrap.servers", seeds, "group.id", queue);
        long bytes = 0;
        var raw = new ByteArrayDeserializer();
        try (var consumer = new KafkaShareConsumer<>(settings, raw, raw)) {
            consumer.subscribe(List.of(queue));
            while (!input.ready()) {
                var records = consumer.poll(Duration.ofSeconds(1));
                long micros = ChronoUnit.MICROS.between(Instant.EPOCH, Instant.now());
                for (var record : records) {
                    output.writeInt(ByteBuffer.wrap(record.value()).getInt());
                    output.writeLong(micros);
                }
                output.flush();
            }
            for (var metric : consumer.metrics().values()) {
                var name = metric.metricName();
                if (name.name().equals("incoming-byte-total") && !name.tags().containsKey("node-id")) {
                    bytes += ((Number) metric.metricValue()).longValue();
                }
            }
        }
        if (bytes == 0) {
            throw new IllegalStateException("the consumer has no metric incoming-byte-total");
        }
        output.writeInt(-1);
        output.writeLong(bytes);
        output.flush();
    }
}
