import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import org.apache.kafka.clients.admin.Admin;
import org.apache.kafka.clients.admin.AlterConfigOp;
import org.apache.kafka.clients.admin.ConfigEntry;
import org.apache.kafka.clients.consumer.ConsumerRecords;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.consumer.KafkaShareConsumer;
import org.apache.kafka.common.KafkaException;
import org.apache.kafka.common.config.ConfigResource;
import org.apache.kafka.common.serialization.StringDeserializer;

/**
 * Reads the records of {@link Lines} in the groups {@code classic}, {@code consumer} and
 * {@code share}, each of which uses the protocol of that name. Prints {@code GROUP delivered NUMBER}
 * for each record, and {@code GROUP confirmed NUMBER} once the broker has accepted its commit or
 * acknowledgement. Exits if a consumer fails.
 *
 * <pre>Members BOOTSTRAP</pre>
 */
public final class Members {
    private static final Duration POLL_TIMEOUT = Duration.ofMillis(500);

    public static void main(String[] arguments) throws Exception {
        String bootstrap = arguments[0];
        Thread.setDefaultUncaughtExceptionHandler((thread, error) -> {
            error.printStackTrace();
            Runtime.getRuntime().halt(1);
        });
        try (var admin = Admin.create(Map.<String, Object>of("bootstrap.servers", bootstrap))) {
            var reset = new AlterConfigOp(new ConfigEntry("share.auto.offset.reset", "earliest"), AlterConfigOp.OpType.SET);
            var group = new ConfigResource(ConfigResource.Type.GROUP, "share");
            admin.incrementalAlterConfigs(Map.of(group, List.of(reset))).all().get();
        }
        new Thread(() -> consume(bootstrap, "classic")).start();
        new Thread(() -> consume(bootstrap, "consumer")).start();
        consumeShared(bootstrap);
    }

    private static void consume(String bootstrap, String protocol) {
        var settings = settings(bootstrap, protocol);
        settings.putAll(Map.of("group.protocol", protocol, "auto.offset.reset", "earliest", "enable.auto.commit", false));
        var consumer = new KafkaConsumer<String, String>(settings);
        consumer.subscribe(List.of("input"));
        while (true) {
            var records = consumer.poll(POLL_TIMEOUT);
            if (records.isEmpty()) continue;
            print(protocol + " delivered", records);
            try {
                consumer.commitSync();
                print(protocol + " confirmed", records);
            } catch (KafkaException error) {
                System.out.println(protocol + " failed to commit: " + error);
            }
        }
    }

    private static void consumeShared(String bootstrap) {
        var consumer = new KafkaShareConsumer<String, String>(settings(bootstrap, "share"));
        consumer.subscribe(List.of("input"));
        while (true) {
            var records = consumer.poll(POLL_TIMEOUT);
            if (records.isEmpty()) continue;
            print("share delivered", records);
            var results = consumer.commitSync();
            if (results.size() == records.partitions().size() && results.values().stream().allMatch(Optional::isEmpty)) {
                print("share confirmed", records);
            } else {
                System.out.println("share failed to acknowledge: " + results);
            }
        }
    }

    private static Map<String, Object> settings(String bootstrap, String group) {
        return new HashMap<>(Map.of("bootstrap.servers", bootstrap, "group.id", group,
                "key.deserializer", StringDeserializer.class, "value.deserializer", StringDeserializer.class));
    }

    private static void print(String event, ConsumerRecords<String, String> records) {
        for (var record : records) {
            System.out.println(event + " " + new String(record.headers().lastHeader("number").value()));
        }
    }
}
