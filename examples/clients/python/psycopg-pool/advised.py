import os

from psycopg_pool import ConnectionPool

url = os.environ["DATABASE_URL"]
url += "?tcp_user_timeout=5000&keepalives_idle=2&keepalives_interval=1"
pool = ConnectionPool(
    url,
    open=True,
    configure=lambda connection: connection.execute("SET transaction_read_only = off; COMMIT"),
)
with pool.connection() as setup:
    setup.execute("CREATE TABLE IF NOT EXISTS notes (body text)")


def add(body):
    with pool.connection() as connection:
        connection.execute("INSERT INTO notes VALUES (%s)", [body])


def has(body):
    with pool.connection() as connection:
        return connection.execute("SELECT 1 FROM notes WHERE body = %s", [body]).rowcount > 0


def add_all(bodies):
    with pool.connection() as connection, connection.cursor().copy("COPY notes FROM STDIN") as copy:
        for body in bodies:
            copy.write_row([body])
