package methods;

import java.time.Duration;
import java.util.*;
import java.util.concurrent.*;
import org.apache.kafka.clients.admin.*;
import org.apache.kafka.common.*;
import org.apache.kafka.common.metrics.*;
import org.apache.kafka.common.serialization.*;

/** EveryMethod ADDRESS calls every method of the clients on a new broker with the ID 0, and prints the results. */
public final class EveryMethod {
    static final Duration LONG = Duration.ofSeconds(30), SHORT = Duration.ofMillis(100);
    static final TopicPartition ORDERS = new TopicPartition("orders", 0), PAYMENTS = new TopicPartition("payments", 0);
    static final long TIME = 1_700_000_000_000L;
    static final KafkaMetric METRIC = new Metrics().metrics().values().iterator().next();

    /** The calls of admin are compared, and those of helper are not. */
    static Admin admin, helper;
    private static String address;
    private static int rounds;

    private EveryMethod() {}

    public static void main(String[] args) throws Exception {
        address = args[0];
        var recorder = new Recorder("Admin", Admin.class);
        helper = Admin.create(config());
        admin = recorder.wrap(Admin.create(config("enable.metrics.push", "true")));
        AdminCalls.topics();
        AdminCalls.settings();
        ClientCalls.producer();
        ClientCalls.consumer("classic");
        ClientCalls.consumer("consumer");
        ClientCalls.shareConsumer();
        AdminCalls.partitions();
        AdminCalls.cluster();
        AdminCalls.streamsGroups();
        AdminCalls.security();
        admin.close();
        recorder.requireAllCalled();
    }

    static Map<String, Object> config(String... pairs) {
        var config = new HashMap<String, Object>(Map.of("bootstrap.servers", address, "client.id", "java",
            "fetch.max.wait.ms", 50, "retry.backoff.ms", 20));
        for (String part : List.of("key", "value")) {
            config.put(part + ".serializer", StringSerializer.class);
            config.put(part + ".deserializer", StringDeserializer.class);
        }
        for (int i = 0; i < pairs.length; i += 2) config.put(pairs[i], pairs[i + 1]);
        return config;
    }

    /**
     * Names the calls that follow, once all earlier changes have taken effect. Kafka responds before that, but applies
     * changes in order.
     */
    static void step(String name) throws Exception {
        Recorder.step = name;
        create("__settle-" + rounds++);
    }

    static Uuid create(String name) throws Exception {
        var topic = new NewTopic(name, 1, (short) 1).configs(Map.of("retention.ms", "-1"));
        Uuid id = helper.createTopics(List.of(topic)).topicId(name).get();
        Facts.TOPICS.put(id, name);
        await("topic " + name, () -> helper.listTopics().names().get().contains(name));
        end(new TopicPartition(name, 0));
        return id;
    }

    /** Returns the last stable offset. */
    static long end(TopicPartition p) throws Exception {
        var committed = new ListOffsetsOptions(IsolationLevel.READ_COMMITTED);
        return helper.listOffsets(Map.of(p, OffsetSpec.latest()), committed).partitionResult(p).get().offset();
    }

    static void await(String what, Callable<Boolean> condition) throws Exception {
        for (long start = System.nanoTime(); !condition.call();) {
            if (System.nanoTime() - start > LONG.toNanos()) throw new TimeoutException(Recorder.step + ": " + what);
        }
    }
}
