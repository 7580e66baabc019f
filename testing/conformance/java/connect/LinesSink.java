import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.util.Collection;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import org.apache.kafka.common.config.ConfigDef;
import org.apache.kafka.connect.connector.Task;
import org.apache.kafka.connect.sink.SinkConnector;
import org.apache.kafka.connect.sink.SinkRecord;
import org.apache.kafka.connect.sink.SinkTask;

/**
 * Appends each partition's records to a separate file in {@code folder}, as {@code KEY VALUE}
 * lines.
 */
public final class LinesSink extends SinkConnector {
    private Map<String, String> settings;

    @Override
    public void start(Map<String, String> settings) {
        this.settings = settings;
    }

    @Override
    public List<Map<String, String>> taskConfigs(int tasks) {
        return Collections.nCopies(tasks, settings);
    }

    @Override
    public Class<? extends Task> taskClass() {
        return Lines.class;
    }

    @Override
    public ConfigDef config() {
        return LinesSource.CONFIG;
    }

    @Override
    public void stop() {
    }

    @Override
    public String version() {
        return "1";
    }

    /** Writes each record immediately, so nothing needs flushing before an offset commit. */
    public static final class Lines extends SinkTask {
        private Path folder;

        @Override
        public void start(Map<String, String> settings) {
            folder = Path.of(settings.get("folder"));
        }

        @Override
        public void put(Collection<SinkRecord> records) {
            try {
                for (var record : records) {
                    var file = folder.resolve(record.topic() + "-" + record.kafkaPartition());
                    var line = record.key() + " " + record.value() + "\n";
                    Files.writeString(file, line, StandardOpenOption.CREATE, StandardOpenOption.APPEND);
                }
            } catch (IOException error) {
                throw new UncheckedIOException(error);
            }
        }

        @Override
        public void stop() {
        }

        @Override
        public String version() {
            return "1";
        }
    }
}
