import os

from redis import Redis

cache = Redis.from_url(os.environ["CACHE_URL"])
