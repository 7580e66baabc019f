import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Map;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.serialization.StringSerializer;

/**
 * Repeatedly produces the lines of a text file to {@code input} until stdin is closed. Prints
 * {@code A NUMBER} for each acknowledged line and {@code DONE COUNT} at the end.
 *
 * <pre>Lines BOOTSTRAP FILE PAUSE_US</pre>
 */
public final class Lines {
    private static volatile boolean isOver;

    public static void main(String[] arguments) throws Exception {
        var input = new Thread(() -> {
            try {
                while (System.in.read() >= 0) {
                }
            } catch (IOException error) {
                System.out.println("E " + error);
            }
            isOver = true;
        });
        input.setDaemon(true);
        input.start();
        var settings = Map.<String, Object>of("bootstrap.servers", arguments[0], "delivery.timeout.ms", 120_000,
                "key.serializer", StringSerializer.class, "value.serializer", StringSerializer.class);
        long pause = Long.parseLong(arguments[2]) / 1000;
        var lines = Files.readAllLines(Path.of(arguments[1]));
        int sent = 0;
        try (var producer = new KafkaProducer<String, String>(settings)) {
            for (; !isOver; sent++) {
                int number = sent;
                var record = new ProducerRecord<>("input", String.valueOf(number % 16), lines.get(number % lines.size()));
                record.headers().add("number", String.valueOf(number).getBytes());
                producer.send(record, (metadata, error) ->
                        System.out.println(error == null ? "A " + number + " " + metadata.offset() + " 0 0" : "E " + error));
                Thread.sleep(pause);
            }
        }
        System.out.println("DONE " + sent);
    }
}
