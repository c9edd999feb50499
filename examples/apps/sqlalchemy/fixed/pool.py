import os

from psycopg2.errors import ReadOnlySqlTransaction
from sqlalchemy import create_engine, event

# tcp_user_timeout (ms) ends a connection whose data is not acknowledged. The keepalives (s) provide such data
# while a query waits for its result.
timeouts = {"connect_timeout": 2, "tcp_user_timeout": 2000, "keepalives_idle": 1, "keepalives_interval": 1}
engine = create_engine(os.environ["DATABASE_URL"], pool_pre_ping=True, max_overflow=0, connect_args=timeouts)


@event.listens_for(engine, "handle_error")
def discard_read_only_connections(context):
    if isinstance(context.original_exception, ReadOnlySqlTransaction):
        context.is_disconnect = True
