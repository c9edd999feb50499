import os

from redis import Redis

cache = Redis.from_url(os.environ["CACHE_URL"], socket_timeout=0.1, socket_connect_timeout=0.1)
