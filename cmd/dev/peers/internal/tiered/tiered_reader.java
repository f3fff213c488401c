import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.Arrays;
import java.util.Map;
import java.util.stream.IntStream;
import java.util.zip.CRC32C;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.serialization.ByteArrayDeserializer;

/**
 * Reads a topic from offset 0 with a consumer's default settings, and checks every record of workload.Paced. Its
 * arguments are the brokers, the topic, and the end offset of each partition. It prints the number of records.
 */
class TieredReader {
  private static final Duration STALL = Duration.ofMinutes(2);

  public static void main(String[] arguments) {
    long[] ends = Arrays.stream(arguments).skip(2).mapToLong(Long::parseLong).toArray();
    long[] next = new long[ends.length];
    var partitions = IntStream.range(0, ends.length).mapToObj(p -> new TopicPartition(arguments[1], p)).toList();
    Map<String, Object> settings = Map.of("bootstrap.servers", arguments[0]);
    try (var consumer = new KafkaConsumer<>(settings, new ByteArrayDeserializer(), new ByteArrayDeserializer())) {
      consumer.assign(partitions);
      partitions.forEach(p -> consumer.seek(p, 0));
      while (!Arrays.equals(next, ends)) {
        var records = consumer.poll(STALL);
        require(!records.isEmpty(), "no progress at offsets " + Arrays.toString(next));
        for (var r : records) {
          long offset = next[r.partition()]++;
          if (r.offset() != offset || !isIntact(r.value(), r.partition(), offset)) {
            require(false, "expected the record of offset " + offset + " in partition " + r.partition() + ", got " + r);
          }
        }
      }
      consumer.endOffsets(partitions).forEach((p, end) -> require(end == ends[p.partition()], p + " ends at " + end));
    }
    System.out.println(Arrays.stream(next).sum());
  }

  private static boolean isIntact(byte[] value, int partition, long offset) {
    var fields = ByteBuffer.wrap(value);
    var crc = new CRC32C();
    crc.update(value, 0, value.length - 4);
    return fields.getInt(0) == partition && fields.getLong(4) == offset
        && fields.getInt(value.length - 4) == (int) crc.getValue();
  }

  private static void require(boolean condition, String problem) {
    if (!condition) {
      System.out.println(problem);
      Runtime.getRuntime().halt(1);
    }
  }
}
