// For each line "URL statement" on standard input: connects as the user with the password that the arguments give, and prints the first
// value of the answer, or "error: ...".
import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.sql.DriverManager;
import java.sql.SQLException;

public class Ask {
    public static void main(String[] arguments) throws Exception {
        var input = new BufferedReader(new InputStreamReader(System.in));
        for (String line; (line = input.readLine()) != null;) {
            var words = line.split(" ", 2);
            try (var connection = DriverManager.getConnection(words[0], arguments[0], arguments[1]);
                 var rows = connection.createStatement().executeQuery(words[1])) {
                rows.next();
                System.out.println(rows.getString(1));
            } catch (SQLException e) {
                System.out.println("error: " + e.getMessage().replace('\n', ' '));
            }
        }
    }
}
