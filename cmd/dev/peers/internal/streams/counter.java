import java.util.Properties;
import org.apache.kafka.common.serialization.Serdes;
import org.apache.kafka.streams.KafkaStreams;
import org.apache.kafka.streams.StreamsBuilder;
import org.rocksdb.RocksDB;

/**
 * Counts the records of each key, and prints "KEY COUNT" for every record. Its arguments are
 * settings, as NAME=VALUE. It prints "ready", and joins its group once it has read a line from
 * standard input.
 */
class Counter {
  public static void main(String[] arguments) throws Exception {
    Properties settings = new Properties();
    for (String argument : arguments) {
      String[] setting = argument.split("=", 2);
      settings.put(setting[0], setting[1]);
    }
    settings.put("default.key.serde", Serdes.String().getClass());
    settings.put("default.value.serde", Serdes.String().getClass());
    StreamsBuilder builder = new StreamsBuilder();
    builder.stream("ticks").groupByKey().count().toStream()
        .foreach((key, count) -> System.out.println(key + " " + count));
    KafkaStreams streams = new KafkaStreams(builder.build(), settings);
    streams.setUncaughtExceptionHandler(error -> {
      error.printStackTrace();
      Runtime.getRuntime().halt(1);
      return null;
    });
    RocksDB.loadLibrary(); // or it would be unpacked during the first pause
    System.out.println("ready");
    System.in.read();
    streams.start();
  }
}
