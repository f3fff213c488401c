import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Locale;
import org.apache.flink.api.common.eventtime.WatermarkStrategy;
import org.apache.flink.api.common.serialization.SerializationSchema;
import org.apache.flink.api.common.typeinfo.PrimitiveArrayTypeInfo;
import org.apache.flink.api.common.typeinfo.TypeInformation;
import org.apache.flink.api.common.typeinfo.Types;
import org.apache.flink.api.java.tuple.Tuple2;
import org.apache.flink.configuration.Configuration;
import org.apache.flink.connector.base.DeliveryGuarantee;
import org.apache.flink.connector.kafka.sink.KafkaRecordSerializationSchema;
import org.apache.flink.connector.kafka.sink.KafkaSink;
import org.apache.flink.connector.kafka.sink.TransactionNamingStrategy;
import org.apache.flink.connector.kafka.source.KafkaSource;
import org.apache.flink.connector.kafka.source.reader.deserializer.KafkaRecordDeserializationSchema;
import org.apache.flink.runtime.execution.ExecutionState;
import org.apache.flink.runtime.jobgraph.JobGraph;
import org.apache.flink.runtime.jobgraph.SavepointRestoreSettings;
import org.apache.flink.runtime.minicluster.MiniCluster;
import org.apache.flink.runtime.minicluster.MiniClusterConfiguration;
import org.apache.flink.runtime.state.StateSnapshotContext;
import org.apache.flink.streaming.api.environment.StreamExecutionEnvironment;
import org.apache.flink.streaming.api.operators.AbstractStreamOperator;
import org.apache.flink.streaming.api.operators.OneInputStreamOperator;
import org.apache.flink.streaming.runtime.streamrecord.StreamRecord;
import org.apache.flink.util.Collector;
import org.apache.kafka.clients.consumer.ConsumerRecord;

/**
 * A Flink job on a MiniCluster that copies a topic through one exactly-once sink for each transaction naming strategy.
 * A sink's topic is the strategy's name in lower case.
 *
 * <p>The arguments are BOOTSTRAP TOPIC CHECKPOINT_DIRECTORY CHECKPOINT. An empty CHECKPOINT starts a new job. The program
 * prints "running" once all tasks run. It takes a checkpoint for each line of standard input, and prints "checkpoint
 * PATH" when that is complete. After the line "freeze", the sinks never learn of the completion, so they do not commit.
 * The program exits if the job fails.
 */
public final class FlinkCopy {
    private static final int PARALLELISM = 2;
    private static final TypeInformation<Tuple2<byte[], byte[]>> KEY_AND_VALUE = Types.TUPLE(
        PrimitiveArrayTypeInfo.BYTE_PRIMITIVE_ARRAY_TYPE_INFO, PrimitiveArrayTypeInfo.BYTE_PRIMITIVE_ARRAY_TYPE_INFO);
    private static volatile boolean freezing;

    public static void main(String[] args) throws Exception {
        Thread.setDefaultUncaughtExceptionHandler((thread, error) -> {
            error.printStackTrace();
            Runtime.getRuntime().halt(1);
        });
        var config = new Configuration();
        config.setString("execution.checkpointing.dir", Path.of(args[2]).toUri().toString());
        config.setString("execution.checkpointing.externalized-checkpoint-retention", "RETAIN_ON_CANCELLATION");
        config.setString("restart-strategy.type", "none");
        config.setString("jobmanager.bind-host", "127.0.0.1");
        config.setString("rest.bind-address", "127.0.0.1");
        var job = build(config, args[0], args[1]);
        if (!args[3].isEmpty()) {
            job.setSavepointRestoreSettings(SavepointRestoreSettings.forPath(args[3], false));
        }
        var cluster = new MiniCluster(new MiniClusterConfiguration.Builder()
            .setConfiguration(config).withRandomPorts().setNumSlotsPerTaskManager(PARALLELISM).build());
        cluster.start();
        var id = cluster.submitJob(job).get().getJobID();
        cluster.requestJobResult(id).whenComplete((result, error) -> Runtime.getRuntime().halt(1));
        for (int running = 0; running < PARALLELISM; Thread.sleep(100)) {
            running = 0;
            for (var task : cluster.getArchivedExecutionGraph(id).get().getAllExecutionVertices()) {
                running += task.getExecutionState() == ExecutionState.RUNNING ? 1 : 0;
            }
        }
        System.out.println("running");
        var commands = new BufferedReader(new InputStreamReader(System.in, StandardCharsets.UTF_8));
        for (String line; (line = commands.readLine()) != null; ) {
            freezing = line.equals("freeze");
            System.out.println("checkpoint " + cluster.triggerCheckpoint(id).get());
        }
        Runtime.getRuntime().halt(0);
    }

    private static JobGraph build(Configuration config, String bootstrap, String topic) {
        var environment = new StreamExecutionEnvironment(config);
        environment.setParallelism(PARALLELISM);
        environment.enableCheckpointing(Duration.ofDays(10_000).toMillis()); // In effect, only on request.
        var source = KafkaSource.<Tuple2<byte[], byte[]>>builder().setBootstrapServers(bootstrap).setTopics(topic)
            .setGroupId("flink").setProperty("isolation.level", "read_committed").setDeserializer(new Reader()).build();
        var records = environment.fromSource(source, WatermarkStrategy.noWatermarks(), "source")
            .transform("freezer", KEY_AND_VALUE, new Freezer());
        for (var strategy : TransactionNamingStrategy.values()) {
            var name = strategy.name().toLowerCase(Locale.ROOT);
            var serializer = KafkaRecordSerializationSchema.<Tuple2<byte[], byte[]>>builder().setTopic(name)
                .setKeySerializationSchema(new Field(0)).setValueSerializationSchema(new Field(1)).build();
            records.sinkTo(KafkaSink.<Tuple2<byte[], byte[]>>builder().setBootstrapServers(bootstrap)
                .setDeliveryGuarantee(DeliveryGuarantee.EXACTLY_ONCE).setTransactionalIdPrefix(name)
                .setTransactionNamingStrategy(strategy).setRecordSerializer(serializer).build()).uid(name);
        }
        var job = environment.getStreamGraph().getJobGraph();
        if (job.getNumberOfVertices() != 1) {
            throw new IllegalStateException("the sinks are not chained to the freezer");
        }
        return job;
    }

    private static final class Field implements SerializationSchema<Tuple2<byte[], byte[]>> {
        private static final long serialVersionUID = 1;
        private final int index;

        Field(int index) {
            this.index = index;
        }

        @Override
        public byte[] serialize(Tuple2<byte[], byte[]> record) {
            return record.getField(index);
        }
    }

    private static final class Reader implements KafkaRecordDeserializationSchema<Tuple2<byte[], byte[]>> {
        private static final long serialVersionUID = 1;

        @Override
        public void deserialize(ConsumerRecord<byte[], byte[]> record, Collector<Tuple2<byte[], byte[]>> out) {
            out.collect(Tuple2.of(record.key(), record.value()));
        }

        @Override
        public TypeInformation<Tuple2<byte[], byte[]>> getProducedType() {
            return KEY_AND_VALUE;
        }
    }

    /**
     * Blocks the task's thread right after a snapshot, if {@code freezing} is set. Other threads complete the
     * checkpoint, but the notification that makes the chained sinks commit is never processed.
     */
    private static final class Freezer extends AbstractStreamOperator<Tuple2<byte[], byte[]>>
        implements OneInputStreamOperator<Tuple2<byte[], byte[]>, Tuple2<byte[], byte[]>> {
        private static final long serialVersionUID = 1;

        @Override
        public void processElement(StreamRecord<Tuple2<byte[], byte[]>> record) {
            output.collect(record);
        }

        @Override
        public void snapshotState(StateSnapshotContext context) {
            if (freezing) {
                getContainingTask().getMailboxExecutorFactory().createExecutor(0)
                    .execute(() -> Thread.sleep(Long.MAX_VALUE), "freeze");
            }
        }
    }
}
