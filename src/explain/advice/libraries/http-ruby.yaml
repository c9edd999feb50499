name: The HTTP client of Ruby
databases: [http]
recognize:
  packages: [runtime/gem]
remedies:
  - cures: [blocking]
    where: where you call the third party, choosing the line for your client
    snippet: |-
      Net::HTTP.start(uri.host, uri.port, use_ssl: uri.scheme == 'https',
        open_timeout: {{call}}, read_timeout: {{call}}, max_retries: 0) { |http| http.get(uri.request_uri) }
      Faraday.new(url, request: { timeout: {{call}} })
    timeouts:
      call: { seconds: 1, min: 1 }
    costs:
      - 'The timeouts limit each wait. Do not use `Timeout.timeout` instead, which can interrupt any code.'
      - Each call still waits for {{call}} s, which may occupy every worker under load. A circuit breaker prevents that.
    docs: https://docs.ruby-lang.org/en/master/Net/HTTP.html
