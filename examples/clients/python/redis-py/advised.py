from redis import Redis
from redis.backoff import NoBackoff
from redis.exceptions import ReadOnlyError
from redis.retry import Retry

client = Redis(
    host="db",
    socket_timeout=5,
    socket_connect_timeout=3,
    retry=Retry(NoBackoff(), 1, supported_errors=(ReadOnlyError,)),
)


def add(body):
    client.rpush("notes", body)


def has(body):
    return client.lpos("notes", body) is not None
