name: The HTTP client of .NET
databases: [http]
recognize:
  packages: [runtime/nuget]
remedies:
  - cures: [blocking]
    where: where you call the third party
    snippet: |-
      httpClient.Timeout = TimeSpan.FromSeconds({{call}});
    timeouts:
      call: { seconds: 1, min: 1 }
    costs:
      - "Set it before the client's first request. A timeout throws `TaskCanceledException`, and not `HttpRequestException`."
      - Each call still waits for {{call}} s, which may occupy every worker under load. A circuit breaker prevents that.
    docs: https://learn.microsoft.com/dotnet/api/system.net.http.httpclient.timeout
