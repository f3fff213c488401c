import java.io.BufferedReader;
import java.io.InputStreamReader;
import org.apache.kafka.tools.ShareConsumerPerformance;

/**
 * Runs Kafka's ShareConsumerPerformance, unchanged, once for each line of arguments on standard
 * input. All runs share one JVM, so only the first ones pay for class loading and compilation.
 */
public class SharePerf {
    public static void main(String[] args) throws Exception {
        var input = new BufferedReader(new InputStreamReader(System.in));
        for (String line; (line = input.readLine()) != null; ) {
            ShareConsumerPerformance.main(line.split(" "));
            System.out.println("finished");
        }
    }
}
