import redis
from redis import Redis


class Redis(redis.Redis):
    def execute_command(self, *args, **options):
        try:
            return super().execute_command(*args, **options)
        except redis.ReadOnlyError:
            self.connection_pool.disconnect(inuse_connections=False)
            raise


client = Redis(
    host="db",
    retry=redis.retry.Retry(redis.backoff.NoBackoff(), 0, (redis.ReadOnlyError,)),
    socket_timeout=5,
    socket_connect_timeout=3,
)


def add(body):
    client.rpush("notes", body)


def has(body):
    return client.lpos("notes", body) is not None


def add_all(bodies):
    with client.pipeline() as transaction:
        for body in bodies:
            transaction.rpush("notes", body)
        transaction.execute()
