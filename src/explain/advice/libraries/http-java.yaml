name: The HTTP client of Java
databases: [http]
recognize:
  packages: [runtime/maven]
remedies:
  - cures: [blocking]
    where: where you call the third party, choosing the line for your client
    snippet: |-
      HttpRequest.newBuilder(uri).timeout(Duration.ofSeconds({{call}})).build();
      urlConnection.setConnectTimeout({{call_ms}}); urlConnection.setReadTimeout({{call_ms}});
      new OkHttpClient.Builder().callTimeout(Duration.ofSeconds({{call}})).build();
    timeouts:
      call: { seconds: 1, min: 1 }
    costs:
      - 'Only the timeout of OkHttp limits a body that trickles in.'
      - Each call still waits for {{call}} s, which may occupy every worker under load. A circuit breaker prevents that.
    docs: https://docs.oracle.com/en/java/javase/21/docs/api/java.net.http/java/net/http/HttpRequest.Builder.html
