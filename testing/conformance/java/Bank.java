import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Properties;
import java.util.concurrent.atomic.AtomicBoolean;
import org.apache.kafka.clients.consumer.ConsumerRecords;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.consumer.OffsetAndMetadata;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.KafkaException;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.serialization.StringDeserializer;
import org.apache.kafka.common.serialization.StringSerializer;

/**
 * Executes transfer orders with Kafka's Java client until stdin is closed. The transfers and the
 * consumed offsets are committed in the same transaction.
 *
 * <pre>Bank BOOTSTRAP ORDERS ACCOUNTS GROUP NAME</pre>
 *
 * An order {@code ID,FROM,TO,AMOUNT} produces the records {@code ID,-AMOUNT} and {@code ID,AMOUNT}
 * for the two accounts. Some transactions are aborted deliberately.
 */
public final class Bank {
    private static final AtomicBoolean OVER = new AtomicBoolean();
    /** One in this many transactions is aborted deliberately. */
    private static final int ABORTED = 7;

    public static void main(String[] arguments) throws Exception {
        var input = new Thread(() -> {
            try {
                System.in.readAllBytes();
            } catch (java.io.IOException error) {
                System.err.println("input: " + error);
            }
            OVER.set(true);
        });
        input.setDaemon(true);
        input.start();
        int done = 0;
        while (!OVER.get()) {
            // A fenced producer cannot be reused, so each attempt creates new clients.
            try {
                done += work(arguments);
            } catch (KafkaException error) {
                System.err.println("begins anew: " + error);
            }
        }
        System.out.println("DONE " + done);
    }

    private static int work(String[] arguments) {
        var base = Ride.patient(arguments[0]);
        base.put("max.block.ms", "20000");
        var reading = new Properties();
        reading.putAll(base);
        reading.put("group.id", arguments[3]);
        reading.put("enable.auto.commit", "false");
        reading.put("isolation.level", "read_committed");
        reading.put("auto.offset.reset", "earliest");
        reading.put("session.timeout.ms", "6000");
        reading.put("heartbeat.interval.ms", "500");
        reading.put("max.poll.records", "20");
        reading.put("partition.assignment.strategy", "org.apache.kafka.clients.consumer.RangeAssignor");
        var writing = new Properties();
        writing.putAll(base);
        writing.put("delivery.timeout.ms", "20000");
        writing.put("transactional.id", arguments[4]);
        writing.put("transaction.timeout.ms", "10000");
        int done = 0;
        int turn = 0;
        try (var consumer = new KafkaConsumer<>(reading, new StringDeserializer(), new StringDeserializer());
                var producer = new KafkaProducer<>(writing, new StringSerializer(), new StringSerializer())) {
            producer.initTransactions();
            consumer.subscribe(List.of(arguments[1]));
            while (!OVER.get()) {
                var orders = consumer.poll(Duration.ofMillis(100));
                if (orders.isEmpty()) {
                    continue;
                }
                try {
                    producer.beginTransaction();
                    for (var order : orders) {
                        String[] fields = order.value().split(",");
                        producer.send(new ProducerRecord<>(arguments[2], fields[1], fields[0] + ",-" + fields[3]));
                        producer.send(new ProducerRecord<>(arguments[2], fields[2], fields[0] + "," + fields[3]));
                    }
                    producer.sendOffsetsToTransaction(after(orders), consumer.groupMetadata());
                    if (++turn % ABORTED == 0) {
                        producer.abortTransaction();
                        rewind(consumer);
                    } else {
                        producer.commitTransaction();
                        done += orders.count();
                    }
                } catch (org.apache.kafka.common.errors.ProducerFencedException
                        | org.apache.kafka.common.errors.InvalidProducerEpochException error) {
                    throw error;
                } catch (KafkaException error) {
                    System.err.println("aborts: " + error);
                    producer.abortTransaction();
                    rewind(consumer);
                }
            }
        }
        return done;
    }

    private static Map<TopicPartition, OffsetAndMetadata> after(ConsumerRecords<String, String> orders) {
        var after = new HashMap<TopicPartition, OffsetAndMetadata>();
        for (var partition : orders.partitions()) {
            var records = orders.records(partition);
            after.put(partition, new OffsetAndMetadata(records.get(records.size() - 1).offset() + 1));
        }
        return after;
    }

    /** Seeks back to the committed offsets. */
    private static void rewind(KafkaConsumer<String, String> consumer) {
        var committed = consumer.committed(consumer.assignment());
        for (var partition : consumer.assignment()) {
            var offset = committed.get(partition);
            if (offset == null) {
                consumer.seekToBeginning(List.of(partition));
            } else {
                consumer.seek(partition, offset.offset());
            }
        }
    }
}
