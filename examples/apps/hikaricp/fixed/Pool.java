import com.zaxxer.hikari.HikariDataSource;
import java.sql.SQLException;

class Pool {
  private final HikariDataSource source = new HikariDataSource();

  Pool(String url) {
    source.setJdbcUrl(url);
    source.setConnectionTimeout(2000);
    source.setValidationTimeout(500);
    source.setConnectionInitSql("SET transaction_read_only = off"); // fails on a standby
    // The driver's timeouts are in seconds.
    source.addDataSourceProperty("connectTimeout", "2");
    source.addDataSourceProperty("socketTimeout", "2");
  }

  /** Returns the first value of the result, or null if there is none. */
  String query(String sql, String... parameters) throws SQLException {
    try (var connection = source.getConnection(); var statement = connection.prepareStatement(sql)) {
      for (int i = 0; i < parameters.length; i++) statement.setString(i + 1, parameters[i]);
      statement.execute();
      var rows = statement.getResultSet();
      return rows != null && rows.next() ? rows.getString(1) : null;
    }
  }
}
