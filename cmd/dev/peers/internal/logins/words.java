import java.io.FileReader;
import java.util.Arrays;
import java.util.Properties;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;
import org.apache.kafka.common.serialization.Serdes;
import org.apache.kafka.streams.KafkaStreams;
import org.apache.kafka.streams.StreamsBuilder;
import org.apache.kafka.streams.errors.StreamsUncaughtExceptionHandler.StreamThreadExceptionResponse;

/** Counts the words of a topic with Kafka Streams, and prints each count, until it has counted the word "end". */
class Words {
  public static void main(String[] arguments) throws Exception {
    Properties settings = new Properties();
    try (FileReader file = new FileReader(arguments[0])) {
      settings.load(file);
    }
    settings.put("application.id", arguments[1] + "-words");
    settings.put("state.dir", arguments[2]);
    settings.put("auto.offset.reset", "earliest");
    settings.put("default.key.serde", Serdes.String().getClass());
    settings.put("default.value.serde", Serdes.String().getClass());
    CountDownLatch ended = new CountDownLatch(1);
    StreamsBuilder builder = new StreamsBuilder();
    builder.<String, String>stream(arguments[1])
        .flatMapValues(line -> Arrays.asList(line.split(" ")))
        .groupBy((key, word) -> word)
        .count()
        .toStream()
        .foreach((word, count) -> {
          System.out.println(word + "=" + count);
          if (word.equals("end")) {
            ended.countDown();
          }
        });
    KafkaStreams streams = new KafkaStreams(builder.build(), settings);
    streams.setUncaughtExceptionHandler(error -> {
      for (Throwable cause = error; cause != null; cause = cause.getCause()) {
        System.out.println(cause);
      }
      ended.countDown();
      return StreamThreadExceptionResponse.SHUTDOWN_CLIENT;
    });
    streams.start();
    ended.await(90, TimeUnit.SECONDS);
    streams.close();
  }
}
