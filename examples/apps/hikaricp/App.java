import com.sun.net.httpserver.HttpExchange;
import com.sun.net.httpserver.HttpServer;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.sql.SQLException;
import java.util.concurrent.Executors;

/** A notes service: PUT /notes/KEY, GET /notes/KEY and GET /health. */
class App {
  private static final Pool pool = new Pool(System.getenv("DATABASE_URL"));

  public static void main(String[] arguments) throws IOException, SQLException {
    pool.query("CREATE TABLE IF NOT EXISTS notes (key text PRIMARY KEY)");
    var server = HttpServer.create(new InetSocketAddress(8080), 128);
    server.createContext("/", App::handle);
    server.setExecutor(Executors.newCachedThreadPool());
    server.start();
  }

  /** Returns the body of the response, or null for a 404. */
  private static String route(String method, String path) throws SQLException {
    if (path.equals("/health")) return pool.query("SELECT 'ok'");
    if (!path.startsWith("/notes/")) return null;
    var key = path.substring("/notes/".length());
    if (!method.equals("PUT")) return pool.query("SELECT key FROM notes WHERE key = ?", key);
    pool.query("INSERT INTO notes VALUES (?) ON CONFLICT DO NOTHING", key);
    return key;
  }

  private static void handle(HttpExchange exchange) throws IOException {
    try {
      var body = route(exchange.getRequestMethod(), exchange.getRequestURI().getPath());
      exchange.sendResponseHeaders(body == null ? 404 : 200, 0);
      if (body != null) exchange.getResponseBody().write(body.getBytes());
    } catch (SQLException error) {
      System.err.println(error);
      exchange.sendResponseHeaders(500, -1);
    } finally {
      exchange.close();
    }
  }
}
