import com.sun.net.httpserver.HttpExchange;
import com.sun.net.httpserver.HttpServer;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.sql.SQLException;
import java.util.concurrent.Executors;

/** POST /TEXT adds a note, and GET /TEXT finds it. PUT / adds each line of its body, in one transaction. */
class Server {
  public static void main(String[] arguments) throws IOException, SQLException {
    var notes = new Notes();
    var server = HttpServer.create(new InetSocketAddress(8080), 512);
    server.createContext("/", exchange -> respond(notes, exchange));
    // As many threads as in Tomcat.
    server.setExecutor(Executors.newFixedThreadPool(200));
    server.start();
  }

  private static void respond(Notes notes, HttpExchange exchange) throws IOException {
    var body = exchange.getRequestURI().getPath().substring(1);
    var status = 200;
    try {
      if (exchange.getRequestMethod().equals("POST")) notes.add(body);
      else if (exchange.getRequestMethod().equals("PUT"))
        notes.addAll(new String(exchange.getRequestBody().readAllBytes()).split("\n"));
      else if (!notes.has(body)) status = 404;
    } catch (SQLException | InterruptedException error) {
      System.err.println(error);
      status = 500;
    }
    try (exchange) {
      exchange.sendResponseHeaders(status, body.length());
      exchange.getResponseBody().write(body.getBytes());
    }
  }
}
