# Run "firedrill compare patterns" in this folder. See docs/how-to/second-region.md.
compose: compose.yaml
dependencies:
  db: { url: 'postgres://miniflux:${POSTGRES_PASSWORD}@db/miniflux' }
outside: [feeds]
# Miniflux's scheduler also runs in a standby region, and fetching a feed twice does no harm.
accept: { parts: [miniflux] }
setup:
  - { in: miniflux, command: [miniflux, -migrate] }
  - in: db
    command: psql -U miniflux -qAtc "INSERT INTO api_keys (user_id, token, description) VALUES (1, md5(random()::text), 'drill') RETURNING token"
    capture: { token: { regex: '\w+' } }
  - in: db
    command: psql -U miniflux -c "INSERT INTO feeds (user_id, category_id, title, feed_url, site_url) SELECT 1, 1, n, 'http://feeds:8000/feed/' || n, 'http://feeds:8000/' FROM generate_series(1, 50) n"
workload:
  headers: { X-Auth-Token: '{token}' }
  write: { post: 'http://miniflux:8080/v1/categories', json: { title: '{key}' } }
  requests:
    feed: { get: 'http://miniflux:8080/v1/feeds/1' }
