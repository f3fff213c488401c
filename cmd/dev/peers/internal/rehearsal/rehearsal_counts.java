import java.io.FileReader;
import java.util.Properties;
import org.apache.kafka.common.serialization.Serdes;
import org.apache.kafka.streams.CloseOptions;
import org.apache.kafka.streams.KafkaStreams;
import org.apache.kafka.streams.StreamsBuilder;
import org.apache.kafka.streams.kstream.Grouped;
import org.apache.kafka.streams.kstream.Materialized;

/**
 * Counts the requests of each address exactly once, and writes every new count. Its arguments are a
 * client file, a state directory, application.id and group.protocol. It stops when its standard
 * input ends.
 */
class Counts {
  public static void main(String[] arguments) throws Exception {
    Properties settings = new Properties();
    try (FileReader file = new FileReader(arguments[0])) {
      settings.load(file);
    }
    settings.put("application.id", arguments[2]);
    settings.put("group.protocol", arguments[3]);
    settings.put("state.dir", arguments[1]);
    settings.put("processing.guarantee", "exactly_once_v2");
    settings.put("statestore.cache.max.bytes", 0);
    settings.put("default.key.serde", Serdes.String().getClass());
    settings.put("default.value.serde", Serdes.String().getClass());
    StreamsBuilder builder = new StreamsBuilder();
    builder.<String, String>stream(arguments[2] + "-input")
        .groupBy((key, line) -> line.split(" ")[0], Grouped.as("addresses"))
        .count(Materialized.as("counts"))
        .toStream()
        .mapValues(count -> count.toString())
        .to(arguments[2] + "-output");
    KafkaStreams streams = new KafkaStreams(builder.build(), settings);
    streams.setUncaughtExceptionHandler(error -> {
      error.printStackTrace();
      Runtime.getRuntime().halt(1);
      return null;
    });
    streams.start();
    System.in.read();
    streams.close(CloseOptions.groupMembershipOperation(CloseOptions.GroupMembershipOperation.LEAVE_GROUP));
  }
}
