import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import org.apache.kafka.clients.consumer.ConsumerRecord;
import org.apache.kafka.common.serialization.StringDeserializer;
import org.apache.kafka.common.serialization.StringSerializer;
import org.springframework.context.annotation.AnnotationConfigApplicationContext;
import org.springframework.context.annotation.Bean;
import org.springframework.context.annotation.Configuration;
import org.springframework.kafka.annotation.EnableKafka;
import org.springframework.kafka.annotation.KafkaListener;
import org.springframework.kafka.config.ConcurrentKafkaListenerContainerFactory;
import org.springframework.kafka.core.DefaultKafkaConsumerFactory;
import org.springframework.kafka.core.DefaultKafkaProducerFactory;
import org.springframework.kafka.core.KafkaTemplate;
import org.springframework.kafka.listener.BatchListenerFailedException;

/**
 * Forwards records from {@code input} to {@code output}. Every hundredth record fails on the first
 * attempt, which makes the listener container seek back to it.
 *
 * <pre>Forward BOOTSTRAP</pre>
 */
@Configuration
@EnableKafka
public class Forward {
    private static final String BOOTSTRAP = "bootstrap.servers";
    private static String bootstrap;
    private final Set<String> failed = ConcurrentHashMap.newKeySet();

    public static void main(String[] arguments) {
        bootstrap = arguments[0];
        new AnnotationConfigApplicationContext(Forward.class).registerShutdownHook();
    }

    @Bean
    KafkaTemplate<String, String> template() {
        Map<String, Object> settings = Map.of(BOOTSTRAP, bootstrap);
        return new KafkaTemplate<>(new DefaultKafkaProducerFactory<>(settings, new StringSerializer(), new StringSerializer()));
    }

    @Bean
    ConcurrentKafkaListenerContainerFactory<String, String> kafkaListenerContainerFactory() {
        Map<String, Object> settings = Map.of(
                BOOTSTRAP, bootstrap,
                "auto.offset.reset", "earliest",
                "session.timeout.ms", "6000",
                "heartbeat.interval.ms", "2000");
        var factory = new ConcurrentKafkaListenerContainerFactory<String, String>();
        factory.setConsumerFactory(new DefaultKafkaConsumerFactory<>(settings, new StringDeserializer(), new StringDeserializer()));
        factory.setConcurrency(2);
        return factory;
    }

    @KafkaListener(groupId = "forward", topics = "input", batch = "true")
    void forward(List<ConsumerRecord<String, String>> records) {
        var sent = new ArrayList<CompletableFuture<?>>();
        try {
            for (var record : records) {
                if (record.value().endsWith("00") && failed.add(record.value())) {
                    throw new BatchListenerFailedException("record " + record.value() + " fails the first time", record);
                }
                sent.add(template().send("output", record.key(), record.value()));
            }
        } finally {
            // Wait for the sends, because the offsets before the failed record are committed next.
            CompletableFuture.allOf(sent.toArray(CompletableFuture[]::new)).join();
        }
    }
}
