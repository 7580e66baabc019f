import java.nio.charset.StandardCharsets;
import org.apache.flink.api.common.eventtime.WatermarkStrategy;
import org.apache.flink.api.common.serialization.SerializationSchema;
import org.apache.flink.api.common.serialization.SimpleStringSchema;
import org.apache.flink.connector.base.DeliveryGuarantee;
import org.apache.flink.connector.kafka.sink.KafkaRecordSerializationSchema;
import org.apache.flink.connector.kafka.sink.KafkaSink;
import org.apache.flink.connector.kafka.source.KafkaSource;
import org.apache.flink.connector.kafka.source.enumerator.initializer.OffsetsInitializer;
import org.apache.flink.streaming.api.environment.StreamExecutionEnvironment;

/**
 * Copies the numbers in {@code input} to {@code output} through a keyed stream, with a checkpoint
 * every second.
 *
 * <pre>Copy BOOTSTRAP GUARANTEE</pre>
 */
public final class Copy {
    private static final int KEYS = 16;

    private static String key(String number) {
        return String.valueOf(Long.parseLong(number) % KEYS);
    }

    public static void main(String[] arguments) throws Exception {
        String bootstrap = arguments[0];
        var source = KafkaSource.<String>builder()
                .setBootstrapServers(bootstrap)
                .setTopics("input")
                .setGroupId("copy")
                .setStartingOffsets(OffsetsInitializer.earliest())
                .setValueOnlyDeserializer(new SimpleStringSchema())
                .build();
        SerializationSchema<String> keys = number -> key(number).getBytes(StandardCharsets.UTF_8);
        var sink = KafkaSink.<String>builder()
                .setBootstrapServers(bootstrap)
                .setDeliveryGuarantee(DeliveryGuarantee.valueOf(arguments[1]))
                .setTransactionalIdPrefix("copy")
                .setProperty("transaction.timeout.ms", "60000")
                .setRecordSerializer(KafkaRecordSerializationSchema.<String>builder()
                        .setTopic("output")
                        .setKeySerializationSchema(keys)
                        .setValueSerializationSchema(new SimpleStringSchema())
                        .build())
                .build();
        var environment = StreamExecutionEnvironment.getExecutionEnvironment();
        environment.enableCheckpointing(1_000);
        environment.fromSource(source, WatermarkStrategy.noWatermarks(), "input")
                .keyBy(Copy::key)
                .map(number -> number)
                .sinkTo(sink);
        environment.execute("copy");
    }
}
