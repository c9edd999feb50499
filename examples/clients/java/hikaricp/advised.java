import com.zaxxer.hikari.HikariDataSource;
import java.sql.SQLException;

class Notes {
  private final HikariDataSource pool = new HikariDataSource();

  Notes() throws SQLException {
    var url = "jdbc:postgresql://db/notes";
    pool.setJdbcUrl(url);
    pool.addDataSourceProperty("socketTimeout", "10");
    java.security.Security.setProperty("networkaddress.cache.ttl", "1");
    pool.setConnectionInitSql("SET transaction_read_only = off");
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

  void addAll(String[] bodies) throws SQLException, InterruptedException {
    try (var connection = pool.getConnection()) {
      connection.setAutoCommit(false);
      try (var statement = connection.prepareStatement("INSERT INTO notes VALUES (?)")) {
        for (var body : bodies) {
          // A line such as "+65" stands for 65 s of other work.
          if (body.startsWith("+")) {
            statement.executeBatch();
            Thread.sleep(1000L * Integer.parseInt(body));
            continue;
          }
          statement.setString(1, body);
          statement.addBatch();
        }
        statement.executeBatch();
        connection.commit();
      } catch (SQLException error) {
        connection.rollback();
        throw error;
      }
    }
  }
}
