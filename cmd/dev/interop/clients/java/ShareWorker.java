import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import org.apache.kafka.clients.consumer.AcknowledgeType;
import org.apache.kafka.clients.consumer.KafkaShareConsumer;
import org.apache.kafka.common.serialization.StringDeserializer;

/** A worker of a share group. The runner's doc.go describes its arguments and its output. */
public final class ShareWorker {
    private ShareWorker() {}

    public static void main(String[] args) throws InterruptedException {
        Map<String, Object> config = Map.of(
                "bootstrap.servers", args[0],
                "group.id", args[2],
                "share.acknowledgement.mode", "explicit",
                "share.acquire.mode", "record_limit",
                "max.poll.records", 10);
        try (var consumer = new KafkaShareConsumer<>(config, new StringDeserializer(), new StringDeserializer())) {
            consumer.subscribe(List.of(args[1]));
            while (true) {
                work(consumer, Long.parseLong(args[3]));
            }
        }
    }

    private static void work(KafkaShareConsumer<String, String> consumer, long pauseMs) throws InterruptedException {
        var accepted = new ArrayList<String>();
        for (var record : consumer.poll(Duration.ofSeconds(1))) {
            String delivery = record.offset() + " " + record.deliveryCount().orElseThrow();
            report("received " + delivery + " java " + record.value());
            Thread.sleep(pauseMs);
            if (record.value().contains("\" 404 ")) {
                consumer.acknowledge(record, AcknowledgeType.RELEASE);
                continue;
            }
            report("processed " + delivery);
            consumer.acknowledge(record, AcknowledgeType.ACCEPT);
            accepted.add(delivery);
        }
        var results = consumer.commitSync().values();
        if (!results.isEmpty() && results.stream().allMatch(Optional::isEmpty)) {
            accepted.forEach(delivery -> report("confirmed " + delivery));
        } else if (!accepted.isEmpty()) {
            System.err.println("acknowledge: " + results);
        }
    }

    /** Prints a line with one write, because all workers append to the same file. */
    private static void report(String line) {
        System.out.writeBytes((line + "\n").getBytes(StandardCharsets.UTF_8));
    }
}
