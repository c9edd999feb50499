import com.zaxxer.hikari.HikariDataSource;
import java.sql.SQLException;

class Notes {
  private final HikariDataSource pool = new HikariDataSource();

  Notes() throws SQLException {
    System.setProperty("sun.net.inetaddr.ttl", "1");
    System.setProperty("com.zaxxer.hikari.aliveBypassWindowMs", "0");
    pool.setConnectionTestQuery("SELECT 1/(current_setting('transaction_read_only')='off')::int");
    pool.setJdbcUrl("jdbc:postgresql://db/notes?socketTimeout=10&connectTimeout=3");
    pool.setUsername("notes");
    pool.setPassword(System.getenv("DB_PASSWORD"));
    try (var connection = pool.getConnection(); var statement = connection.createStatement()) {
      statement.execute("CREATE TABLE IF NOT EXISTS notes (body text)");
    }
  }

  void add(String body) throws SQLException {
    try (var connection = pool.getConnection();
        var statement = connection.prepareStatement("INSERT INTO notes VALUES (?)")) {
      statement.setString(1, body);
      statement.execute();
    }
  }

  boolean has(String body) throws SQLException {
    try (var connection = pool.getConnection();
        var statement = connection.prepareStatement("SELECT 1 FROM notes WHERE body = ?")) {
      statement.setString(1, body);
      return statement.executeQuery().next();
    }
  }
}
