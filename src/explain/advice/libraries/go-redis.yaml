name: go-redis
databases: [redis]
recognize:
  attributes: ['^lib-name=go-redis']
  errors: ['redis: connection pool']
  packages: [golang/github.com/redis/go-redis, golang/github.com/go-redis/redis]
remedies:
  - cures: [hung, blocking, old-address, duplicates]
    where: where you create the client
    snippet: |
      options.DialTimeout = {{connect}} * time.Second
      options.ReadTimeout = {{client}} * time.Second
      options.MaxRetries = -1
      client := redis.NewClient(options)
    timeouts:
      connect: { seconds: 3, min: 1 }
      client: { seconds: 5, min: 1 }
    costs:
      - '`DialTimeout` also fails a connection to a server that is merely slow to accept it.'
      - '`ReadTimeout` closes the connection, so give slow scripts and large pipelines their own client.'
      - '`MaxRetries = -1` returns each connection error to your code; without it, a timeout resends the write.'
      - Do not shorten the timeout of a `ClusterClient` or `Ring`, which has retries of its own.
    docs: https://pkg.go.dev/github.com/redis/go-redis/v9#Options
