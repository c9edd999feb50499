from redis import Redis

client = Redis(
    host="db",
)


def add(body):
    client.rpush("notes", body)


def has(body):
    return client.lpos("notes", body) is not None
