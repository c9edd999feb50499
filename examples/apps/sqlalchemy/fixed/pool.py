import os

from sqlalchemy import create_engine, event

arguments = {
    "connect_timeout": 2,
    # tcp_user_timeout (ms) ends a connection whose data is not acknowledged. The keepalives (s) provide such data
    # while a query waits for its result.
    "tcp_user_timeout": 2000,
    "keepalives_idle": 1,
    "keepalives_interval": 1,
}
engine = create_engine(os.environ["DATABASE_URL"], pool_pre_ping=True, max_overflow=0, connect_args=arguments)


@event.listens_for(engine, "handle_error")
def replace_if_read_only(context):
    if type(context.original_exception).__name__ == "ReadOnlySqlTransaction":
        context.connection.connection.invalidate(soft=True)
