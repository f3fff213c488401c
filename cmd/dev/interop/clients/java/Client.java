import java.io.BufferedReader;
import java.io.IOException;
import java.io.InputStreamReader;
import java.io.StringReader;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.MessageDigest;
import java.security.NoSuchAlgorithmException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HexFormat;
import java.util.List;
import java.util.Map;
import java.util.Properties;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.ThreadLocalRandom;
import java.util.function.Consumer;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.consumer.OffsetAndMetadata;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.KafkaException;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.serialization.ByteArrayDeserializer;
import org.apache.kafka.common.serialization.ByteArraySerializer;
import org.apache.kafka.common.serialization.StringDeserializer;
import org.apache.kafka.common.serialization.StringSerializer;

/** Drives Apache Kafka's Java client. See cmd/dev/interop/doc.go for the arguments and the protocol. */
public final class Client {
    /** Stands for a missing key or value. */
    private static final String NULL = "-";
    private static final int TRANSACTION_RECORDS = 250;

    private final Properties producerConfig = new Properties();
    private final Properties consumerConfig = new Properties();
    private final Map<String, KafkaProducer<String, byte[]>> producers = new HashMap<>();
    private final List<Thread> members = new ArrayList<>();
    private final BlockingQueue<Boolean> decisions = new LinkedBlockingQueue<>();
    private final String topic;
    private final String group;
    private volatile boolean leaving;

    private Client(String[] args) {
        topic = args[1];
        group = args[2];
        producerConfig.put("bootstrap.servers", args[0]);
        if (!args[3].equals("0")) {
            producerConfig.put("metadata.max.age.ms", args[3]);
        }
        consumerConfig.putAll(producerConfig);
        if (args.length > 4) {
            consumerConfig.put("group.protocol", args[4]);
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
                case "set" -> client.set(f[1], f[2]);
                case "send" -> client.send(f[1], f[2], Integer.parseInt(f[3]));
                case "join" -> client.join(f[1]);
                case "read" -> client.read(f[1], List.of(f).subList(2, f.length));
                case "copy" -> new Thread(() -> client.copy(f[1])).start();
                case "commit", "abort" -> client.decisions.add(f[0].equals("commit"));
                case "leave" -> client.leave();
                default -> throw new IllegalArgumentException("unknown command: " + line);
            }
        }
        Runtime.getRuntime().halt(0);
    }

    private void set(String name, String value) throws IOException {
        switch (name) {
            case "login" -> {
                var properties = Files.readString(Path.of(value));
                producerConfig.load(new StringReader(properties));
                consumerConfig.load(new StringReader(properties));
            }
            case "client.id" -> List.of(producerConfig, consumerConfig).forEach(config -> config.put(name, value));
            case "isolation.level", "client.rack" -> consumerConfig.put(name, value);
            case "retries" -> producerConfig.putAll(Map.of(name, value, "enable.idempotence", "false"));
            default -> throw new IllegalArgumentException("unknown setting: " + name);
        }
    }

    private void send(String id, String key, int size) {
        var producer = producers.computeIfAbsent(id,
            unused -> new KafkaProducer<>(producerConfig, new StringSerializer(), new ByteArraySerializer()));
        var value = new byte[size];
        ThreadLocalRandom.current().nextBytes(value);
        producer.send(new ProducerRecord<>(topic, key.equals(NULL) ? null : key, value), (metadata, error) ->
            System.out.println(error == null ? "ack " + key : "fail " + key + " " + error));
    }

    private void join(String member) {
        var config = new Properties();
        config.putAll(consumerConfig);
        config.put("group.id", group);
        start(member, config, consumer -> consumer.subscribe(List.of(topic)));
    }

    private void read(String reader, List<String> offsets) {
        start(reader, consumerConfig, consumer -> {
            var from = new HashMap<TopicPartition, Long>();
            offsets.forEach(offset -> from.put(new TopicPartition(topic, from.size()), Long.parseLong(offset)));
            consumer.assign(from.keySet());
            from.forEach((partition, offset) -> consumer.seek(partition, offset));
        });
    }

    /** Runs a consumer in its own thread. {@code select} chooses its partitions. */
    private void start(String member, Properties config, Consumer<KafkaConsumer<String, byte[]>> select) {
        var thread = new Thread(() -> {
            try (var consumer = new KafkaConsumer<>(config, new StringDeserializer(), new ByteArrayDeserializer())) {
                select.accept(consumer);
                while (!leaving) {
                    for (var r : consumer.poll(Duration.ofSeconds(1))) {
                        System.out.println("record " + member + " " + r.partition() + " " + r.offset() + " " + r.key()
                            + " " + digest(r.value()));
                    }
                }
            }
        });
        members.add(thread);
        thread.start();
    }

    private void copy(String output) {
        var writing = new Properties();
        writing.putAll(producerConfig);
        writing.put("transactional.id", group);
        var reading = new Properties();
        reading.putAll(consumerConfig);
        reading.putAll(Map.of("group.id", group, "isolation.level", "read_committed", "enable.auto.commit", false,
            "auto.offset.reset", "earliest", "max.poll.records", TRANSACTION_RECORDS));
        while (true) {
            try (var producer = new KafkaProducer<>(writing, new StringSerializer(), new ByteArraySerializer());
                var consumer = new KafkaConsumer<>(reading, new StringDeserializer(), new ByteArrayDeserializer())) {
                producer.initTransactions();
                consumer.subscribe(List.of(topic));
                while (true) {
                    transact(consumer, producer, output);
                }
            } catch (KafkaException e) {
                e.printStackTrace();
                System.out.println("error " + e);
            } catch (InterruptedException e) {
                throw new IllegalStateException(e);
            }
        }
    }

    /** Copies the records of one poll in a transaction. */
    private void transact(KafkaConsumer<String, byte[]> consumer, KafkaProducer<String, byte[]> producer, String output)
        throws InterruptedException {
        var records = consumer.poll(Duration.ofSeconds(1));
        if (records.isEmpty()) {
            return;
        }
        producer.beginTransaction();
        records.forEach(r -> producer.send(new ProducerRecord<>(output, r.key(), r.value())));
        producer.flush();
        var offsets = new HashMap<TopicPartition, OffsetAndMetadata>();
        records.partitions().forEach(p -> offsets.put(p, new OffsetAndMetadata(consumer.position(p))));
        producer.sendOffsetsToTransaction(offsets, consumer.groupMetadata());
        System.out.println("prepared");
        if (decisions.take()) {
            producer.commitTransaction();
            System.out.println("committed");
            return;
        }
        producer.abortTransaction();
        System.out.println("aborted");
        var committed = consumer.committed(records.partitions());
        records.partitions().forEach(p -> consumer.seek(p, committed.get(p) == null ? 0 : committed.get(p).offset()));
    }

    private static String digest(byte[] value) {
        try {
            return value == null ? NULL : HexFormat.of().formatHex(MessageDigest.getInstance("SHA-256").digest(value));
        } catch (NoSuchAlgorithmException e) {
            throw new IllegalStateException(e);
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
