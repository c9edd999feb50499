import os

from sqlalchemy import create_engine, text

url = os.environ["DATABASE_URL"]
engine = create_engine(url)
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
