import os

from psycopg_pool import ConnectionPool

url = os.environ["DATABASE_URL"]
url += "?connect_timeout=3&tcp_user_timeout=5000&keepalives_idle=5&keepalives_interval=1"
pool = ConnectionPool(url, open=True, max_lifetime=10, reconnect_timeout=5, timeout=5)
with pool.connection() as setup:
    setup.execute("CREATE TABLE IF NOT EXISTS notes (body text)")


def add(body):
    with pool.connection() as connection:
        connection.execute("INSERT INTO notes VALUES (%s)", [body])


def has(body):
    with pool.connection() as connection:
        return connection.execute("SELECT 1 FROM notes WHERE body = %s", [body]).rowcount > 0
