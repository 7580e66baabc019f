// Measures the effect of quotas on clients. Prints the name and value of each measurement.
//
// Usage:
//   Quotas clients BOOTSTRAP BYTES-PER-SECOND
//   Quotas fill BOOTSTRAP TOPIC BYTES
//   Quotas throttles BOOTSTRAP TOPIC

import java.time.Duration;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.Properties;
import java.util.concurrent.atomic.AtomicLong;
import org.apache.kafka.clients.admin.Admin;
import org.apache.kafka.clients.admin.Config;
import org.apache.kafka.clients.admin.ConfigEntry;
import org.apache.kafka.clients.admin.NewTopic;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.Producer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.config.ConfigResource;
import org.apache.kafka.common.quota.ClientQuotaAlteration;
import org.apache.kafka.common.quota.ClientQuotaEntity;
import org.apache.kafka.common.serialization.ByteArrayDeserializer;
import org.apache.kafka.common.serialization.ByteArraySerializer;

public class Quotas {
    static final byte[] VALUE = new byte[10_000];
    /** Warm-up period, during which a new client may burst above its quota. */
    static final long SETTLED_MS = 5_000;
    static final long END_MS = 17_000;

    static Properties settings(String bootstrap, String client) {
        Properties settings = new Properties();
        settings.put("bootstrap.servers", bootstrap);
        settings.put("client.id", client);
        return settings;
    }

    static Producer<byte[], byte[]> producer(String bootstrap, String client) {
        Properties settings = settings(bootstrap, client);
        settings.put("batch.size", "100000");
        settings.put("linger.ms", "5");
        settings.put("buffer.memory", "1000000");
        settings.put("max.block.ms", "60000");
        settings.put("delivery.timeout.ms", "60000");
        return new KafkaProducer<>(settings, new ByteArraySerializer(), new ByteArraySerializer());
    }

    static double metric(Map<?, ? extends org.apache.kafka.common.Metric> metrics, String name) {
        for (org.apache.kafka.common.Metric metric : metrics.values()) {
            if (metric.metricName().name().equals(name) && metric.metricValue() instanceof Double value) return value;
        }
        return Double.NaN;
    }

    /** Returns the rate at which {@code done} grows after the warm-up, in bytes per second. */
    static long rate(AtomicLong done, Runnable step) {
        long begun = System.currentTimeMillis();
        long settled = -1;
        long settledAt = 0;
        while (true) {
            step.run();
            long now = System.currentTimeMillis();
            if (settled < 0 && now - begun >= SETTLED_MS) {
                settled = done.get();
                settledAt = now;
            }
            if (now - begun >= END_MS) return (done.get() - settled) * 1000 / Math.max(1, now - settledAt);
        }
    }

    static void clients(String bootstrap, double limit) throws Exception {
        try (Admin admin = Admin.create(settings(bootstrap, "admin"))) {
            admin.createTopics(List.of(new NewTopic("limited", 1, (short) 1), new NewTopic("other", 1, (short) 1))).all().get();
            ClientQuotaEntity entity = new ClientQuotaEntity(Map.of(ClientQuotaEntity.CLIENT_ID, "limited"));
            List<ClientQuotaAlteration.Op> quotas = List.of(
                new ClientQuotaAlteration.Op("producer_byte_rate", limit),
                new ClientQuotaAlteration.Op("consumer_byte_rate", limit));
            admin.alterClientQuotas(List.of(new ClientQuotaAlteration(entity, quotas))).all().get();
            Thread.sleep(1000);
        }
        AtomicLong slowest = new AtomicLong();
        boolean[] ended = {false};
        Thread other = new Thread(() -> {
            try (Producer<byte[], byte[]> producer = producer(bootstrap, "other")) {
                producer.send(new ProducerRecord<>("other", VALUE)).get();
                while (!ended[0]) {
                    producer.send(new ProducerRecord<>("other", VALUE)).get();
                    slowest.accumulateAndGet((long) metric(producer.metrics(), "produce-throttle-time-max"), Math::max);
                    Thread.sleep(20);
                }
            } catch (Exception error) {
                throw new RuntimeException(error);
            }
        });
        other.start();
        AtomicLong written = new AtomicLong();
        try (Producer<byte[], byte[]> producer = producer(bootstrap, "limited")) {
            System.out.println("produced " + rate(written, () -> producer.send(new ProducerRecord<>("limited", VALUE), (done, error) -> {
                if (error == null) written.addAndGet(VALUE.length);
            })));
        }
        fill(bootstrap, "limited", (long) (limit * 25));
        AtomicLong read = new AtomicLong();
        Properties settings = settings(bootstrap, "limited");
        settings.put("max.partition.fetch.bytes", "50000");
        settings.put("auto.offset.reset", "earliest");
        try (KafkaConsumer<byte[], byte[]> consumer =
                new KafkaConsumer<>(settings, new ByteArrayDeserializer(), new ByteArrayDeserializer())) {
            consumer.assign(Collections.singleton(new TopicPartition("limited", 0)));
            consumer.seekToBeginning(consumer.assignment());
            System.out.println("fetched " + rate(read, () ->
                consumer.poll(Duration.ofMillis(100)).forEach(record -> read.addAndGet(record.value().length))));
        }
        ended[0] = true;
        other.join();
        System.out.println("other " + slowest.get());
    }

    static void fill(String bootstrap, String topic, long bytes) {
        try (Producer<byte[], byte[]> producer = producer(bootstrap, "unlimited")) {
            for (long sent = 0; sent < bytes; sent += VALUE.length) producer.send(new ProducerRecord<>(topic, VALUE));
        }
    }

    /** Prints the number of replication throttle settings that are still set. */
    static void throttles(String bootstrap, String topic) throws Exception {
        try (Admin admin = Admin.create(settings(bootstrap, "admin"))) {
            List<ConfigResource> resources = new java.util.ArrayList<>();
            resources.add(new ConfigResource(ConfigResource.Type.TOPIC, topic));
            admin.describeCluster().nodes().get().forEach(node ->
                resources.add(new ConfigResource(ConfigResource.Type.BROKER, node.idString())));
            long count = 0;
            for (Config config : admin.describeConfigs(resources).all().get().values()) {
                for (ConfigEntry entry : config.entries()) {
                    if (entry.name().contains("replication.throttled") && !entry.isDefault()) count++;
                }
            }
            System.out.println("throttles " + count);
        }
    }

    public static void main(String[] arguments) throws Exception {
        switch (arguments[0]) {
            case "clients" -> clients(arguments[1], Double.parseDouble(arguments[2]));
            case "fill" -> fill(arguments[1], arguments[2], Long.parseLong(arguments[3]));
            case "throttles" -> throttles(arguments[1], arguments[2]);
            default -> throw new IllegalArgumentException(arguments[0]);
        }
    }
}
