import java.io.BufferedReader;
import java.io.IOException;
import java.io.InputStreamReader;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Properties;
import java.util.concurrent.ThreadLocalRandom;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.serialization.ByteArrayDeserializer;
import org.apache.kafka.common.serialization.ByteArraySerializer;
import org.apache.kafka.common.serialization.StringDeserializer;
import org.apache.kafka.common.serialization.StringSerializer;

/** Drives Apache Kafka's Java client. See cmd/interop/doc.go for the arguments and the protocol. */
public final class Client {
    private final Properties producerConfig = new Properties();
    private final Properties consumerConfig = new Properties();
    private final Map<String, KafkaProducer<String, byte[]>> producers = new HashMap<>();
    private final List<Thread> members = new ArrayList<>();
    private final String topic;
    private volatile boolean leaving;

    private Client(String[] args) {
        topic = args[1];
        producerConfig.put("bootstrap.servers", args[0]);
        if (!args[2].equals("0")) {
            producerConfig.put("metadata.max.age.ms", args[2]);
        }
        consumerConfig.putAll(producerConfig);
        consumerConfig.put("group.id", topic);
        if (args.length > 3) {
            consumerConfig.put("group.protocol", args[3]);
        }
    }

    public static void main(String[] args) throws IOException, InterruptedException {
        Thread.setDefaultUncaughtExceptionHandler((thread, error) -> {
            error.printStackTrace();
            Runtime.getRuntime().halt(1);
        });
        var client = new Client(args);
        var commands = new BufferedReader(new InputStreamReader(System.in, StandardCharsets.UTF_8));
        for (String line; (line = commands.readLine()) != null; ) {
            String[] f = line.split(" ");
            switch (f[0]) {
                case "send" -> client.send(f[1], Integer.parseInt(f[2]), Integer.parseInt(f[3]));
                case "join" -> client.join(f[1]);
                case "leave" -> client.leave();
                default -> throw new IllegalArgumentException("unknown command: " + line);
            }
        }
        Runtime.getRuntime().halt(0);
    }

    private void send(String id, int key, int size) {
        var producer = producers.computeIfAbsent(id,
            unused -> new KafkaProducer<>(producerConfig, new StringSerializer(), new ByteArraySerializer()));
        var value = new byte[size];
        ThreadLocalRandom.current().nextBytes(value);
        producer.send(new ProducerRecord<>(topic, Integer.toString(key), value), (metadata, error) ->
            System.out.println(error == null ? "ack " + key : "fail " + key + " " + error.getClass().getName()));
    }

    private void join(String member) {
        var thread = new Thread(() -> consume(member));
        members.add(thread);
        thread.start();
    }

    private void consume(String member) {
        try (var consumer = new KafkaConsumer<>(consumerConfig, new StringDeserializer(), new ByteArrayDeserializer())) {
            consumer.subscribe(List.of(topic));
            while (!leaving) {
                for (var r : consumer.poll(Duration.ofSeconds(1))) {
                    System.out.println("record " + member + " " + r.partition() + " " + r.offset() + " " + r.key());
                }
            }
        }
    }

    private void leave() throws InterruptedException {
        leaving = true;
        for (var thread : members) {
            thread.join();
        }
        members.clear();
        leaving = false;
        System.out.println("left");
    }
}
