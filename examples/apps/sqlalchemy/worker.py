"""Counts the notes in the background, on one long-lived connection."""
import logging
import os
import time

from sqlalchemy import exc, text

from pool import engine

connection = engine.connect()
while True:
    try:
        connection.scalar(text("SELECT count(*) FROM notes"))
        connection.commit()
    except exc.SQLAlchemyError as error:
        logging.error(str(error).splitlines()[0])
        if os.environ["RECONNECT"] == "yes":
            connection.rollback()  # SQLAlchemy replaces a broken connection only after this.
    time.sleep(0.25)
