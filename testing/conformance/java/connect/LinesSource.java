import java.io.IOException;
import java.io.RandomAccessFile;
import java.io.UncheckedIOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import org.apache.kafka.common.config.ConfigDef;
import org.apache.kafka.connect.connector.Task;
import org.apache.kafka.connect.data.Schema;
import org.apache.kafka.connect.source.ExactlyOnceSupport;
import org.apache.kafka.connect.source.SourceConnector;
import org.apache.kafka.connect.source.SourceRecord;
import org.apache.kafka.connect.source.SourceTask;
import org.apache.kafka.connect.util.ConnectorUtils;

/**
 * Tails the {@code files} in {@code folder} and produces each {@code KEY VALUE} line to
 * {@code topic}.
 */
public final class LinesSource extends SourceConnector {
    static final ConfigDef CONFIG = new ConfigDef()
            .define("folder", ConfigDef.Type.STRING, ConfigDef.Importance.HIGH, "Where the files are.")
            .define("files", ConfigDef.Type.LIST, List.of(), ConfigDef.Importance.HIGH, "Their names.")
            .define("topic", ConfigDef.Type.STRING, "", ConfigDef.Importance.HIGH, "Where their lines go.");

    private Map<String, String> settings;

    @Override
    public void start(Map<String, String> settings) {
        this.settings = settings;
    }

    @Override
    public List<Map<String, String>> taskConfigs(int tasks) {
        var all = List.of(settings.get("files").split(","));
        var configs = new ArrayList<Map<String, String>>();
        for (var files : ConnectorUtils.groupPartitions(all, Math.min(tasks, all.size()))) {
            var config = new HashMap<>(settings);
            config.put("files", String.join(",", files));
            configs.add(config);
        }
        return configs;
    }

    @Override
    public Class<? extends Task> taskClass() {
        return Lines.class;
    }

    @Override
    public ConfigDef config() {
        return CONFIG;
    }

    /** Each record carries its file position, so a line is resent only if that was not stored. */
    @Override
    public ExactlyOnceSupport exactlyOnceSupport(Map<String, String> settings) {
        return ExactlyOnceSupport.SUPPORTED;
    }

    @Override
    public void stop() {
    }

    @Override
    public String version() {
        return "1";
    }

    /** Resumes after the last line whose position Connect has stored. */
    public static final class Lines extends SourceTask {
        private final Map<Path, Long> positions = new HashMap<>();
        private String topic;

        @Override
        public void start(Map<String, String> settings) {
            topic = settings.get("topic");
            for (var name : settings.get("files").split(",")) {
                var file = Path.of(settings.get("folder"), name);
                var stored = context.offsetStorageReader().offset(Map.of("file", file.toString()));
                positions.put(file, stored == null ? 0L : (Long) stored.get("position"));
            }
        }

        @Override
        public List<SourceRecord> poll() throws InterruptedException {
            var records = new ArrayList<SourceRecord>();
            for (var file : positions.keySet()) {
                if (file.toFile().exists()) {
                    read(file, records);
                }
            }
            if (records.isEmpty()) {
                Thread.sleep(50);
                return null;
            }
            return records;
        }

        private void read(Path file, List<SourceRecord> records) {
            long position = positions.get(file);
            try (var input = new RandomAccessFile(file.toFile(), "r")) {
                input.seek(position);
                var bytes = new byte[(int) Math.min(1 << 16, input.length() - position)];
                input.readFully(bytes);
                int begin = 0;
                for (int at = 0; at < bytes.length; at++) {
                    if (bytes[at] == '\n') {
                        var words = new String(bytes, begin, at - begin, StandardCharsets.UTF_8).split(" ");
                        begin = at + 1;
                        var offset = Map.of("position", position + begin);
                        records.add(new SourceRecord(Map.of("file", file.toString()), offset, topic,
                                Schema.STRING_SCHEMA, words[0], Schema.STRING_SCHEMA, words[1]));
                    }
                }
                positions.put(file, position + begin);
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
