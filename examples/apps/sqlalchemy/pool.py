import os

from sqlalchemy import create_engine

# pool_pre_ping is the usual advice against stale connections. It detects only those that were closed.
# With overflow, a burst of requests would replace some of the others by chance.
engine = create_engine(os.environ["DATABASE_URL"], pool_pre_ping=True, max_overflow=0)
