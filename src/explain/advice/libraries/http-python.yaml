name: The HTTP client of Python
databases: [http]
recognize:
  packages: [runtime/pypi]
remedies:
  - cures: [blocking]
    where: where you call the third party, choosing the line for your client
    snippet: |-
      requests.get(url, timeout={{call}})
      urllib.request.urlopen(url, timeout={{call}})
      httpx.get(url, timeout={{call}})
      aiohttp.ClientSession(timeout=aiohttp.ClientTimeout(total={{call}}))
    timeouts:
      call: { seconds: 1, min: 1 }
    costs:
      - 'Except in aiohttp, the timeout limits each wait, so a response that trickles in can take longer. Catch its exception as you do a connection error.'
      - Each call still waits for {{call}} s, which may occupy every worker under load. A circuit breaker prevents that.
    docs: https://requests.readthedocs.io/en/latest/user/advanced/#timeouts
