import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.Callable;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.atomic.AtomicLong;
import java.util.concurrent.locks.ReentrantReadWriteLock;
import org.apache.kafka.clients.admin.Admin;
import org.apache.kafka.clients.admin.AlterConfigOp;
import org.apache.kafka.clients.admin.ConfigEntry;
import org.apache.kafka.clients.admin.NewTopic;
import org.apache.kafka.clients.consumer.KafkaShareConsumer;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.config.ConfigResource;
import org.apache.kafka.common.errors.GroupIdNotFoundException;
import org.apache.kafka.common.serialization.ByteArrayDeserializer;
import org.apache.kafka.common.serialization.ByteArraySerializer;

/**
 * Share consumers with default settings, for benchmarks. Responds with one line to each command on
 * stdin, so that the caller can measure consumption alone:
 *
 * <ul>
 * <li>{@code prepare BOOTSTRAP NAME PARTITIONS CONSUMERS RECORDS BYTES} creates a topic and a group,
 *     waits until all consumers have partitions, pauses them and produces the records.
 * <li>{@code run} consumes and acknowledges the records, and prints the number of deliveries.
 * <li>{@code close} closes the consumers and deletes the topic.
 * </ul>
 */
public final class ShareLoad {
    /** Consumers hold the read lock while they poll, so the write lock pauses them. */
    private final ReentrantReadWriteLock pause = new ReentrantReadWriteLock(true);
    private final AtomicLong deliveries = new AtomicLong();
    private final List<Thread> threads = new ArrayList<>();
    private final String bootstrap;
    private final String name;
    private final long recordCount;
    private final Admin admin;
    private volatile boolean isClosed;

    public static void main(String[] arguments) throws Exception {
        Thread.setDefaultUncaughtExceptionHandler((thread, error) -> {
            error.printStackTrace();
            Runtime.getRuntime().halt(1);
        });
        var input = new BufferedReader(new InputStreamReader(System.in));
        ShareLoad load = null;
        for (String line; (line = input.readLine()) != null; ) {
            String[] words = line.split(" ");
            switch (words[0]) {
                case "prepare" -> {
                    load = new ShareLoad(words[1], words[2], Long.parseLong(words[5]));
                    load.prepare(Integer.parseInt(words[3]), Integer.parseInt(words[4]), Integer.parseInt(words[6]));
                }
                case "run" -> load.run();
                case "close" -> load.close();
                default -> throw new IllegalArgumentException(line);
            }
            System.out.println(load.deliveries.get());
        }
    }

    private ShareLoad(String bootstrap, String name, long recordCount) {
        this.bootstrap = bootstrap;
        this.name = name;
        this.recordCount = recordCount;
        admin = Admin.create(Map.<String, Object>of("bootstrap.servers", bootstrap));
    }

    private void prepare(int partitions, int consumers, int bytes) throws Exception {
        admin.createTopics(List.of(new NewTopic(name, partitions, (short) 1))).all().get();
        var reset = new AlterConfigOp(new ConfigEntry("share.auto.offset.reset", "earliest"), AlterConfigOp.OpType.SET);
        var group = new ConfigResource(ConfigResource.Type.GROUP, name);
        admin.incrementalAlterConfigs(Map.of(group, List.of(reset))).all().get();
        for (int index = 0; index < consumers; index++) {
            threads.add(new Thread(this::consume));
            threads.get(index).start();
        }
        await("all consumers have partitions", () -> countAssignedMembers() == consumers);
        pause.writeLock().lock();
        var settings = Map.<String, Object>of("bootstrap.servers", bootstrap, "linger.ms", 100);
        try (var producer = new KafkaProducer<>(settings, new ByteArraySerializer(), new ByteArraySerializer())) {
            byte[] value = new byte[bytes];
            for (long number = 0; number < recordCount; number++) {
                producer.send(new ProducerRecord<>(name, (int) (number % partitions), null, value));
            }
        }
    }

    private long countAssignedMembers() throws Exception {
        try {
            var members = admin.describeShareGroups(List.of(name)).all().get().get(name).members();
            return members.stream().filter(member -> !member.assignment().topicPartitions().isEmpty()).count();
        } catch (ExecutionException error) {
            if (error.getCause() instanceof GroupIdNotFoundException) return 0;
            throw error;
        }
    }

    private void consume() {
        var settings = Map.<String, Object>of("bootstrap.servers", bootstrap, "group.id", name);
        try (var consumer = new KafkaShareConsumer<>(settings, new ByteArrayDeserializer(), new ByteArrayDeserializer())) {
            consumer.subscribe(List.of(name));
            while (!isClosed) {
                pause.readLock().lock();
                deliveries.addAndGet(consumer.poll(Duration.ofMillis(500)).count());
                pause.readLock().unlock();
            }
        }
    }

    private void run() throws Exception {
        pause.writeLock().unlock();
        await("all records are delivered", () -> deliveries.get() >= recordCount);
    }

    private void close() throws Exception {
        isClosed = true;
        for (var thread : threads) thread.join();
        admin.deleteTopics(List.of(name)).all().get();
        admin.close();
    }

    private static void await(String description, Callable<Boolean> condition) throws Exception {
        long deadline = System.nanoTime() + Duration.ofMinutes(5).toNanos();
        while (!condition.call()) {
            if (System.nanoTime() > deadline) throw new IllegalStateException("timed out waiting until " + description);
            Thread.sleep(50);
        }
    }
}
