import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;

/**
 * Writes {@code KEY NUMBER} lines to the files {@code lines-0} and {@code lines-1} in a directory
 * until stdin is closed. Prints {@code A NUMBER} for each line and {@code DONE COUNT} at the end.
 *
 * <pre>LinesWriter FOLDER PAUSE_US</pre>
 */
public final class LinesWriter {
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
        long pause = Long.parseLong(arguments[1]) / 1000;
        int written = 0;
        for (; !isOver; written++) {
            int key = written % 16;
            var line = (key + " " + written + "\n").getBytes(StandardCharsets.UTF_8);
            var file = Path.of(arguments[0], "lines-" + key % 2);
            Files.write(file, line, StandardOpenOption.CREATE, StandardOpenOption.APPEND);
            System.out.println("A " + written + " -1 0 0");
            Thread.sleep(pause);
        }
        System.out.println("DONE " + written);
    }
}
