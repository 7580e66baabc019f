import java.io.BufferedReader;
import java.io.File;
import java.io.InputStreamReader;
import java.util.Map;
import java.util.Optional;
import org.apache.kafka.common.utils.Time;
import org.apache.kafka.server.util.KafkaScheduler;
import org.apache.kafka.storage.internals.log.Cleaner;
import org.apache.kafka.storage.internals.log.LogConfig;
import org.apache.kafka.storage.internals.log.LogDirFailureChannel;
import org.apache.kafka.storage.internals.log.LogToClean;
import org.apache.kafka.storage.internals.log.ProducerStateManagerConfig;
import org.apache.kafka.storage.internals.log.SkimpyOffsetMap;
import org.apache.kafka.storage.internals.log.UnifiedLog;
import org.apache.kafka.storage.internals.utils.Throttler;
import org.apache.kafka.storage.log.metrics.BrokerTopicStats;

/**
 * Runs Kafka's log cleaner on logs that no other process has open.
 *
 * <p>Each input line contains a partition directory, the first dirty offset, the offset map size in
 * bytes, delete.retention.ms, the current time and the segment size in bytes. For each line, prints
 * the offset up to which the log is clean.
 */
public final class Clean {
    public static void main(String[] arguments) throws Exception {
        KafkaScheduler scheduler = new KafkaScheduler(1);
        scheduler.startup();
        BufferedReader input = new BufferedReader(new InputStreamReader(System.in));
        for (String line = input.readLine(); line != null; line = input.readLine()) {
            String[] words = line.split(" ");
            Map<String, String> settings = Map.of(
                "cleanup.policy", "compact",
                "delete.retention.ms", words[3],
                "internal.segment.bytes", words[5],
                "file.delete.delay.ms", "0");
            UnifiedLog log = UnifiedLog.create(new File(words[0]), new LogConfig(settings), 0, 0, scheduler, new BrokerTopicStats(),
                Time.SYSTEM, 900_000, new ProducerStateManagerConfig(Integer.MAX_VALUE, false), 600_000, new LogDirFailureChannel(1),
                true, Optional.empty());
            log.updateHighWatermark(log.logEndOffset());
            LogToClean all = new LogToClean(log, Long.parseLong(words[1]), log.activeSegment().baseOffset(), false);
            Throttler throttler = new Throttler(Double.MAX_VALUE, 300, "io", "bytes", Time.SYSTEM);
            SkimpyOffsetMap map = new SkimpyOffsetMap(Integer.parseInt(words[2]));
            Cleaner cleaner = new Cleaner(0, map, 1 << 20, 1 << 20, 0.9, throttler, Time.SYSTEM, partition -> { });
            System.out.println(cleaner.doClean(all, Long.parseLong(words[4])).getKey());
            log.close();
        }
        scheduler.shutdown();
    }
}
