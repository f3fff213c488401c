import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Queue;
import org.apache.kafka.common.config.ConfigDef;
import org.apache.kafka.connect.connector.Task;
import org.apache.kafka.connect.data.Schema;
import org.apache.kafka.connect.source.SourceConnector;
import org.apache.kafka.connect.source.SourceRecord;
import org.apache.kafka.connect.source.SourceTask;

/**
 * A source connector that copies the first {@code lines} lines of an access log to a topic, keyed by line number.
 *
 * <p>Each client address is a source partition, and its offset is the number of its last line. If Connect loses an
 * offset or restores an old one, the connector copies lines twice.
 */
public final class LineSource extends SourceConnector {
    private Map<String, String> config;

    @Override
    public String version() {
        return "1";
    }

    @Override
    public ConfigDef config() {
        return new ConfigDef()
            .define("file", ConfigDef.Type.STRING, ConfigDef.Importance.HIGH, "The access log.")
            .define("lines", ConfigDef.Type.INT, ConfigDef.Importance.HIGH, "The number of lines to copy.")
            .define("topic", ConfigDef.Type.STRING, ConfigDef.Importance.HIGH, "The topic to write to.");
    }

    @Override
    public void start(Map<String, String> config) {
        this.config = config;
    }

    @Override
    public Class<? extends Task> taskClass() {
        return CopyTask.class;
    }

    @Override
    public List<Map<String, String>> taskConfigs(int maxTasks) {
        return List.of(config);
    }

    @Override
    public void stop() {}

    /** The connector's only task. */
    public static final class CopyTask extends SourceTask {
        private static final int RECORDS_PER_POLL = 100;
        private static final long POLL_MILLIS = 50;

        private final Queue<SourceRecord> pending = new ArrayDeque<>();

        @Override
        public String version() {
            return "1";
        }

        @Override
        public void start(Map<String, String> config) {
            List<String> lines;
            try {
                lines = Files.readAllLines(Path.of(config.get("file")));
            } catch (IOException e) {
                throw new UncheckedIOException(e);
            }
            var partitions = lines.stream().limit(Integer.parseInt(config.get("lines")))
                .map(line -> Map.of("address", line.split(" ", 2)[0])).toList();
            var offsets = context.offsetStorageReader().offsets(partitions.stream().distinct().toList());
            for (int n = 0; n < partitions.size(); n++) {
                var offset = offsets.get(partitions.get(n));
                if (offset == null || (Long) offset.get("line") < n) {
                    pending.add(new SourceRecord(partitions.get(n), Map.of("line", n), config.get("topic"),
                        Schema.STRING_SCHEMA, Integer.toString(n), Schema.STRING_SCHEMA, lines.get(n)));
                }
            }
        }

        /** Returns a few records at a time, so that Connect commits offsets many times. */
        @Override
        public List<SourceRecord> poll() throws InterruptedException {
            Thread.sleep(POLL_MILLIS);
            var records = new ArrayList<SourceRecord>();
            while (records.size() < RECORDS_PER_POLL && !pending.isEmpty()) {
                records.add(pending.remove());
            }
            return records;
        }

        @Override
        public void stop() {}
    }
}
