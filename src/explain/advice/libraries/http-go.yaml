name: The HTTP client of Go
databases: [http]
recognize:
  packages: [runtime/golang]
remedies:
  - cures: [blocking]
    where: where you call the third party
    snippet: |-
      client := &http.Client{Timeout: {{call}} * time.Second}
    timeouts:
      call: { seconds: 1, min: 1 }
    costs:
      - 'Use this client instead of `http.Get` and `http.DefaultClient`, which never time out. It also limits the download of the body.'
      - Each call still waits for {{call}} s, which may occupy every worker under load. A circuit breaker prevents that.
    docs: https://pkg.go.dev/net/http#Client
