name: The HTTP client of Node.js
databases: [http]
recognize:
  packages: [runtime/npm]
remedies:
  - cures: [blocking]
    where: where you call the third party, choosing the line for your client
    snippet: |-
      fetch(url, { signal: AbortSignal.timeout({{call_ms}}) })
      axios.get(url, { signal: AbortSignal.timeout({{call_ms}}) })
      https.get(url, { signal: AbortSignal.timeout({{call_ms}}) }, onResponse).on('error', onError)
    timeouts:
      call: { seconds: 1, min: 1 }
    costs:
      - 'Create a signal for each call, because its time starts at once. It also limits the download of the body.'
      - Each call still waits for {{call}} s, which may occupy every worker under load. A circuit breaker prevents that.
    docs: https://nodejs.org/api/globals.html#static-method-abortsignaltimeoutdelay
