import java.util.Arrays;
import java.util.Locale;
import java.util.Properties;
import org.apache.kafka.common.serialization.Serdes;
import org.apache.kafka.streams.KafkaStreams;
import org.apache.kafka.streams.StreamsBuilder;
import org.apache.kafka.streams.errors.StreamsUncaughtExceptionHandler.StreamThreadExceptionResponse;
import org.apache.kafka.streams.kstream.Materialized;

/**
 * Counts the words in {@code input} with exactly-once semantics. Writes every updated count to
 * {@code output}, keyed by word.
 *
 * <pre>Words BOOTSTRAP FOLDER classic|streams</pre>
 */
public final class Words {
    public static void main(String[] arguments) {
        var settings = new Properties();
        settings.put("application.id", "words");
        settings.put("bootstrap.servers", arguments[0]);
        settings.put("state.dir", arguments[1]);
        settings.put("processing.guarantee", "exactly_once_v2");
        settings.put("default.key.serde", Serdes.StringSerde.class);
        settings.put("default.value.serde", Serdes.StringSerde.class);
        settings.put("num.stream.threads", "2");
        settings.put("commit.interval.ms", "200");
        settings.put("group.protocol", arguments[2]);
        // With the streams protocol, the broker has these settings.
        if (arguments[2].equals("classic")) {
            settings.put("num.standby.replicas", "1");
            settings.put("session.timeout.ms", "6000");
            settings.put("heartbeat.interval.ms", "2000");
        }
        settings.put("producer.transaction.timeout.ms", "10000");

        var builder = new StreamsBuilder();
        builder.<String, String>stream("input")
                .flatMapValues(line -> Arrays.asList(line.toLowerCase(Locale.ROOT).split("[^a-z]+")))
                .filter((key, word) -> !word.isEmpty())
                .groupBy((key, word) -> word)
                .count(Materialized.as("counts"))
                .toStream()
                .mapValues(String::valueOf)
                .to("output");

        var streams = new KafkaStreams(builder.build(), settings);
        streams.setUncaughtExceptionHandler(error -> {
            error.printStackTrace();
            return StreamThreadExceptionResponse.REPLACE_THREAD;
        });
        streams.setStateListener((now, before) -> System.out.println(before + " -> " + now));
        streams.start();
    }
}
