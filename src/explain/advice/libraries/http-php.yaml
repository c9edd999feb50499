name: The HTTP client of PHP
databases: [http]
recognize:
  packages: [runtime/php]
remedies:
  - cures: [blocking]
    where: where you call the third party, choosing the line for your client
    snippet: |-
      curl_setopt($handle, CURLOPT_TIMEOUT, {{call}});
      new GuzzleHttp\Client(['timeout' => {{call}}]);
      wp_remote_get($url, ['timeout' => {{call}}]);
    timeouts:
      call: { seconds: 1, min: 1 }
    costs:
      - 'On Linux, `max_execution_time` usually does not count the time that a script waits for the network.'
      - Each call still waits for {{call}} s, which may occupy every worker under load. A circuit breaker prevents that.
    docs: https://www.php.net/manual/en/function.curl-setopt.php
