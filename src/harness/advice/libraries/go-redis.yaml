name: go-redis
databases: [redis]
recognize:
  attributes: ['^lib-name=go-redis']
  errors: ['redis: connection pool']
  packages: [golang/github.com/redis/go-redis, golang/github.com/go-redis/redis]
advice:
  hung:
    set: '`ReadTimeout: 3 * time.Second`, or `read_timeout=3s` in the URL'
    docs: https://pkg.go.dev/github.com/redis/go-redis/v9#Options
  old-address:
    set: '`DialTimeout: 3 * time.Second`, or `dial_timeout=3s` in the URL'
    docs: https://pkg.go.dev/github.com/redis/go-redis/v9#Options
  duplicates:
    set: '`MaxRetries: -1`, or `max_retries=-1` in the URL'
    docs: https://pkg.go.dev/github.com/redis/go-redis/v9#Options
  blocking:
    set: '`dial_timeout=200ms&read_timeout=200ms&max_retries=-1` in the URL'
    docs: https://pkg.go.dev/github.com/redis/go-redis/v9#Options
