// Benchmark load generator that uses the Java client's defaults. One process runs many workloads,
// so that the JIT compiler is warmed up.
//
// Usage: Load BOOTSTRAP
//
// For a TLS listener, CLIENT_TRUSTS names the certificate file. Each input line is a workload:
//
//   produce TOPIC RECORDS BYTES PRODUCERS   as fast as possible; latency until acknowledgement
//   consume TOPIC RECORDS                   repeatedly from the beginning
//   paced TOPIC RECORDS BYTES PER-SECOND    latency from scheduled send time until consumption
//   fan-out TOPIC RECORDS BYTES PER-SECOND GROUPS   the same, read by each of several groups
//   acked TOPIC RECORDS BYTES PER-SECOND    latency from scheduled send time until acknowledgement
//   transact TOPIC RECORDS BYTES EACH       in transactions of EACH records
//
// The program connects and prints "ready". After the next input line, it runs the workload and
// prints "done SECONDS P50-MS P99-MS P99.9-MS". After one more line, it disconnects and prints
// "closed".

import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Properties;
import java.util.Random;
import java.util.concurrent.Callable;
import java.util.concurrent.locks.LockSupport;
import java.util.function.Supplier;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.serialization.ByteArrayDeserializer;
import org.apache.kafka.common.serialization.ByteArraySerializer;

public class Load {
    static final Duration POLL = Duration.ofMillis(100);
    /** Number of empty polls after which a consumer gives up. */
    static final int EMPTY_POLLS_MAX = 600;

    final Properties settings = new Properties();
    final List<AutoCloseable> clients = new ArrayList<>();
    final String topic;
    final int records;

    Load(String bootstrap, String topic, int records) {
        this.topic = topic;
        this.records = records;
        settings.put("bootstrap.servers", bootstrap);
        String trusted = System.getenv("CLIENT_TRUSTS");
        if (trusted != null) {
            settings.put("security.protocol", "SSL");
            settings.put("ssl.truststore.type", "PEM");
            settings.put("ssl.truststore.location", trusted);
        }
    }

    static void check(Throwable error) {
        if (error == null) return;
        error.printStackTrace();
        Runtime.getRuntime().halt(1);
    }

    static byte[] value(String bytes) {
        byte[] value = new byte[Integer.parseInt(bytes)];
        new Random(1).nextBytes(value);
        return value;
    }

    KafkaProducer<byte[], byte[]> producer() {
        var producer = new KafkaProducer<>(settings, new ByteArraySerializer(), new ByteArraySerializer());
        clients.add(producer);
        return producer;
    }

    /** Produces a record to each partition, so that all connections and logs exist. */
    KafkaProducer<byte[], byte[]> connected(KafkaProducer<byte[], byte[]> producer) {
        for (var partition : producer.partitionsFor(topic)) {
            producer.send(new ProducerRecord<>(topic, partition.partition(), null, new byte[0]), (sent, error) -> check(error));
        }
        return producer;
    }

    KafkaConsumer<byte[], byte[]> consumer() {
        var consumer = new KafkaConsumer<>(settings, new ByteArrayDeserializer(), new ByteArrayDeserializer());
        clients.add(consumer);
        consumer.assign(consumer.partitionsFor(topic).stream().map(it -> new TopicPartition(topic, it.partition())).toList());
        consumer.assignment().forEach(consumer::position);
        return consumer;
    }

    static void read(KafkaConsumer<byte[], byte[]> consumer, long count, java.util.function.ObjIntConsumer<byte[]> each) {
        for (int read = 0, empty = 0; read < count; ) {
            var polled = consumer.poll(POLL);
            empty = polled.isEmpty() ? empty + 1 : 0;
            if (empty == EMPTY_POLLS_MAX) throw new IllegalStateException("only " + read + " of " + count + " records came");
            for (var record : polled) each.accept(record.value(), read++);
        }
    }

    Callable<long[]> produce(byte[] value, int count) {
        List<KafkaProducer<byte[], byte[]>> producers = new ArrayList<>();
        for (int made = 0; made < count; made++) producers.add(connected(producer()));
        producers.forEach(KafkaProducer::flush);
        return () -> {
            long[] latencies = new long[records];
            for (int number = 0; number < records; number++) {
                int place = number;
                long begun = System.nanoTime();
                producers.get(number % count).send(new ProducerRecord<>(topic, value), (sent, error) -> {
                    check(error);
                    latencies[place] = System.nanoTime() - begun;
                });
            }
            producers.forEach(KafkaProducer::flush);
            return latencies;
        };
    }

    Callable<long[]> consume() {
        var consumer = consumer();
        long stored = consumer.assignment().stream().mapToLong(consumer::position).sum();
        return () -> {
            for (long left = records; left > 0; left -= stored) {
                consumer.seekToBeginning(List.of());
                read(consumer, Math.min(left, stored), (value, place) -> {});
            }
            return new long[1];
        };
    }

    /** Sends the records at a fixed rate, and reports the latency of each acknowledgement. */
    void sendPaced(KafkaProducer<byte[], byte[]> producer, byte[] value, long perSecond, long[] latencies) {
        long begun = System.nanoTime();
        for (int number = 0; number < records; number++) {
            int index = number;
            long intended = begun + number * 1_000_000_000L / perSecond;
            // Sleep in 1 ms steps. Waking up for every record would take CPU from the brokers.
            while (System.nanoTime() < intended) LockSupport.parkNanos(1_000_000);
            ByteBuffer.wrap(value).putLong(intended);
            producer.send(new ProducerRecord<>(topic, value), (sent, error) -> {
                check(error);
                latencies[index] = System.nanoTime() - intended;
            });
        }
    }

    Callable<long[]> acked(byte[] value, long perSecond) {
        var producer = connected(producer());
        producer.flush();
        return () -> {
            long[] latencies = new long[records];
            sendPaced(producer, value, perSecond, latencies);
            producer.flush();
            return latencies;
        };
    }

    /** Returns the only members of new groups, which own all partitions and commit their offsets. */
    List<KafkaConsumer<byte[], byte[]>> groups(int count) {
        List<KafkaConsumer<byte[], byte[]>> members = new ArrayList<>();
        for (int group = 0; group < count; group++) {
            settings.put("group.id", topic + "-" + group);
            var member = new KafkaConsumer<>(settings, new ByteArrayDeserializer(), new ByteArrayDeserializer());
            member.subscribe(List.of(topic));
            members.add(member);
            clients.add(member);
        }
        while (members.stream().anyMatch(member -> member.assignment().isEmpty())) {
            members.forEach(member -> member.poll(Duration.ofMillis(10)));
        }
        members.forEach(member -> member.assignment().forEach(member::position));
        return members;
    }

    Callable<long[]> paced(byte[] value, long perSecond, Supplier<List<KafkaConsumer<byte[], byte[]>>> connect) {
        var producer = connected(producer());
        producer.flush();
        var consumers = connect.get();
        return () -> {
            long[] latencies = new long[records * consumers.size()];
            List<Thread> readers = new ArrayList<>();
            for (var consumer : consumers) {
                int first = records * readers.size();
                readers.add(new Thread(() ->
                    read(consumer, records, (got, index) -> latencies[first + index] = System.nanoTime() - ByteBuffer.wrap(got).getLong())));
            }
            readers.forEach(Thread::start);
            sendPaced(producer, value, perSecond, new long[records]);
            for (Thread reader : readers) reader.join();
            return latencies;
        };
    }

    Callable<long[]> transact(byte[] value, int each) {
        settings.put("transactional.id", topic);
        var producer = producer();
        producer.initTransactions();
        producer.beginTransaction();
        connected(producer).commitTransaction();
        return () -> {
            long[] latencies = new long[records / each];
            for (int place = 0; place < latencies.length; place++) {
                long begun = System.nanoTime();
                producer.beginTransaction();
                for (int sent = 0; sent < each; sent++) producer.send(new ProducerRecord<>(topic, value));
                producer.commitTransaction();
                latencies[place] = System.nanoTime() - begun;
            }
            return latencies;
        };
    }

    public static void main(String[] arguments) throws Exception {
        Thread.setDefaultUncaughtExceptionHandler((thread, error) -> check(error));
        BufferedReader input = new BufferedReader(new InputStreamReader(System.in));
        for (String line; (line = input.readLine()) != null; ) {
            String[] words = line.split(" ");
            Load load = new Load(arguments[0], words[1], Integer.parseInt(words[2]));
            Callable<long[]> run = switch (words[0]) {
                case "produce" -> load.produce(value(words[3]), Integer.parseInt(words[4]));
                case "consume" -> load.consume();
                case "paced" -> load.paced(value(words[3]), Long.parseLong(words[4]), () -> List.of(load.consumer()));
                case "fan-out" -> load.paced(value(words[3]), Long.parseLong(words[4]), () -> load.groups(Integer.parseInt(words[5])));
                case "acked" -> load.acked(value(words[3]), Long.parseLong(words[4]));
                case "transact" -> load.transact(value(words[3]), Integer.parseInt(words[4]));
                default -> throw new IllegalArgumentException(line);
            };
            System.gc();
            System.out.println("ready");
            input.readLine();
            long begun = System.nanoTime();
            long[] latencies = run.call();
            StringBuilder done = new StringBuilder("done " + (System.nanoTime() - begun) / 1e9);
            Arrays.sort(latencies);
            for (double share : new double[] {0.5, 0.99, 0.999}) done.append(' ').append(latencies[(int) (share * latencies.length)] / 1e6);
            System.out.println(done);
            input.readLine();
            for (AutoCloseable client : load.clients) client.close();
            System.out.println("closed");
        }
    }
}
