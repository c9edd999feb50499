import os

from sqlalchemy import create_engine

# pool_pre_ping is the usual advice against stale connections. It detects only those that were closed.
engine = create_engine(os.environ["DATABASE_URL"], pool_pre_ping=True)
