import java.time.Duration;
import java.util.Properties;
import org.apache.kafka.common.serialization.Serdes;
import org.apache.kafka.streams.KafkaStreams;
import org.apache.kafka.streams.StreamsBuilder;
import org.apache.kafka.streams.kstream.Materialized;
import org.apache.kafka.streams.kstream.TimeWindows;

/**
 * Repartitions {@code input} by key, and keeps the latest value and a per-minute count for each key
 * in persistent state stores with changelog topics. Writes every update of a latest value to
 * {@code output}.
 *
 * <pre>Streams BOOTSTRAP FOLDER</pre>
 */
public final class Streams {
    public static void main(String[] arguments) {
        var settings = new Properties();
        settings.put("application.id", "streams");
        settings.put("bootstrap.servers", arguments[0]);
        settings.put("state.dir", arguments[1]);
        settings.put("processing.guarantee", "at_least_once");
        settings.put("default.key.serde", Serdes.StringSerde.class);
        settings.put("default.value.serde", Serdes.StringSerde.class);
        settings.put("num.standby.replicas", "1");
        settings.put("num.stream.threads", "2");
        settings.put("commit.interval.ms", "500");
        // Disable the cache so that every update is emitted, not only the last per interval.
        settings.put("statestore.cache.max.bytes", "0");
        settings.put("session.timeout.ms", "6000");
        settings.put("heartbeat.interval.ms", "2000");

        var builder = new StreamsBuilder();
        var byKey = builder.<String, String>stream("input")
                .selectKey((key, value) -> "key-" + key)
                .groupByKey();
        byKey.aggregate(() -> "", (key, value, before) -> value, Materialized.as("latest"))
                .toStream()
                .to("output");
        byKey.windowedBy(TimeWindows.ofSizeWithNoGrace(Duration.ofMinutes(1))).count(Materialized.as("by-minute"));

        var streams = new KafkaStreams(builder.build(), settings);
        streams.setUncaughtExceptionHandler(error -> {
            error.printStackTrace();
            return org.apache.kafka.streams.errors.StreamsUncaughtExceptionHandler.StreamThreadExceptionResponse.SHUTDOWN_CLIENT;
        });
        streams.setStateListener((now, before) -> System.out.println(before + " -> " + now));
        streams.start();
    }
}
