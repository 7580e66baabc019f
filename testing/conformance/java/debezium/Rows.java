import java.sql.DriverManager;
import java.sql.SQLException;
import java.util.concurrent.atomic.AtomicBoolean;

/**
 * Without PACE_US, creates the table. With it, inserts rows numbered from 0, one per transaction,
 * until stdin is closed.
 *
 * <pre>Rows DATABASE_URL [PACE_US]</pre>
 *
 * Prints {@code A NUMBER} after each commit and {@code DONE COUNT} at the end.
 */
public final class Rows {
    private static final int KEYS = 16;

    public static void main(String[] arguments) throws Exception {
        if (arguments.length > 1) {
            insert(arguments[0], Long.parseLong(arguments[1]));
            return;
        }
        try (var connection = DriverManager.getConnection(arguments[0]); var create = connection.createStatement()) {
            create.execute("CREATE TABLE numbers (number bigint PRIMARY KEY, key bigint NOT NULL)");
        }
    }

    private static void insert(String database, long pace) throws InterruptedException {
        var over = new AtomicBoolean();
        var input = new Thread(() -> {
            try {
                System.in.readAllBytes();
            } catch (java.io.IOException error) {
                System.out.println("E input: " + error);
            }
            over.set(true);
        });
        input.setDaemon(true);
        input.start();
        long number = 0;
        try (var connection = DriverManager.getConnection(database);
                var insert = connection.prepareStatement("INSERT INTO numbers (number, key) VALUES (?, ?)")) {
            for (; !over.get(); number++) {
                insert.setLong(1, number);
                insert.setLong(2, number % KEYS);
                insert.executeUpdate();
                System.out.println("A " + number);
                Thread.sleep(pace / 1_000);
            }
        } catch (SQLException error) {
            System.out.println("E database: " + error);
        }
        System.out.println("DONE " + number);
    }
}
