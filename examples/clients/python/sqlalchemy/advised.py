import os

from sqlalchemy import create_engine, event, text

url = os.environ["DATABASE_URL"]
url += "?tcp_user_timeout=5000&keepalives_idle=2&keepalives_interval=1"
engine = create_engine(url)


@event.listens_for(engine, "handle_error")
def replace_if_read_only(context):
    if type(context.original_exception).__name__ == "ReadOnlySqlTransaction":
        context.connection.connection.invalidate(soft=True)


with engine.begin() as setup:
    setup.execute(text("CREATE TABLE IF NOT EXISTS notes (body text)"))


def add(body):
    with engine.begin() as connection:
        connection.execute(text("INSERT INTO notes VALUES (:body)"), {"body": body})


def has(body):
    with engine.connect() as connection:
        return connection.scalar(text("SELECT true FROM notes WHERE body = :body"), {"body": body})


def add_all(bodies):
    with engine.begin() as connection:
        for body in bodies:
            connection.execute(text("INSERT INTO notes VALUES (:body)"), {"body": body})
