"""A command driver (docs/reference/drivers.md) that sends every request to one Cassandra node. Usage: driver.py HOST"""

import functools
import json
import os
import sys
import threading

from cassandra import ConsistencyLevel, Unavailable
from cassandra.cluster import EXEC_PROFILE_DEFAULT, Cluster, ExecutionProfile, NoHostAvailable
from cassandra.policies import ConstantReconnectionPolicy, FallthroughRetryPolicy, WhiteListRoundRobinPolicy

HOST = sys.argv[1]
DATA_CENTRES = os.environ["DATA_CENTRES"].split()
MAX_CONFLICTS = 10

connecting = threading.Lock()
printing = threading.Lock()
load_level = None


class NoEffect(Exception):
    """The request certainly changed nothing."""


@functools.cache
def connect():
    profile = ExecutionProfile(
        load_balancing_policy=WhiteListRoundRobinPolicy([HOST]),
        # A retry could apply a write twice.
        retry_policy=FallthroughRetryPolicy(),
    )
    return Cluster(
        [HOST],
        protocol_version=4,
        execution_profiles={EXEC_PROFILE_DEFAULT: profile},
        reconnection_policy=ConstantReconnectionPolicy(0.5, max_attempts=None),
        # A node that loses power does not close its connections.
        idle_heartbeat_interval=1,
        idle_heartbeat_timeout=3,
        schema_metadata_enabled=False,
        token_metadata_enabled=False,
    ).connect()


def session():
    with connecting:
        return connect()


@functools.cache
def prepare(query):
    try:
        return session().prepare(query)
    except Exception as error:
        raise NoEffect(error) from error


def execute(level, query, *values):
    """Returns the first row, or None."""
    statement = prepare(query).bind(values)
    statement.consistency_level = ConsistencyLevel.name_to_value[level]
    try:
        return session().execute(statement).one()
    except NoHostAvailable as error:
        if error.errors:
            raise
        raise NoEffect(f"not connected to {HOST}") from error


def select(level, key, column, table="items"):
    try:
        row = execute(level, f"SELECT {column} FROM firedrill.{table} WHERE key = ?", key)
    except Exception as error:
        raise NoEffect(error) from error
    return row[0] if row else None


def update(level, key, assignment, value, table="items", expected=None):
    """At SERIAL, this is a lightweight transaction that applies only if the column `value` equals `expected`."""
    query = f"UPDATE firedrill.{table} SET {assignment} WHERE key = ?"
    try:
        if level == "SERIAL":
            return execute("QUORUM", f"{query} IF value = ?", value, key, expected)
        return execute(level, query, value, key)
    except Unavailable as error:
        # A transaction that lacks replicas only for its commit, at QUORUM, may already have been accepted.
        if error.consistency != ConsistencyLevel.name_to_value[level]:
            raise
        raise NoEffect(f"too few replicas are alive for {level}") from error


def compare_and_set(key, change):
    """Returns the value that was replaced."""
    current = select("LOCAL_ONE", key, "value")
    for _ in range(MAX_CONFLICTS):
        result = update("SERIAL", key, "value = ?", change(current), expected=current)
        if result.applied:
            return current
        current = getattr(result, "value", None)
    raise NoEffect("too many conflicts; raise load.keys")


def create_schema():
    # Concurrent schema changes can give one table two IDs, so only one client makes them.
    if os.environ["FIREDRILL_REGION"] != DATA_CENTRES[0]:
        return
    replication = {"class": "NetworkTopologyStrategy", **dict.fromkeys(DATA_CENTRES, 1)}
    for statement in (
        f"CREATE KEYSPACE IF NOT EXISTS firedrill WITH replication = {replication}",
        "CREATE TABLE IF NOT EXISTS firedrill.items (key text PRIMARY KEY, value bigint, elements set<bigint>)",
        "CREATE TABLE IF NOT EXISTS firedrill.counters (key text PRIMARY KEY, total counter)",
    ):
        session().execute(statement)


def is_committed(key):
    """Asks every replica, because a LOCAL_ONE write may be on only one. If a node is down, asks the other two."""
    try:
        return select("ALL", key, "value") is not None
    except NoEffect as error:
        if not isinstance(error.__cause__, Unavailable):
            raise
        return select("QUORUM", key, "value") is not None


def as_list(value):
    return [] if value is None else [value]


def perform(op, key=None, value=None, consistency=None, final=False):
    """Returns the fields of the reply. Readiness checks state no level, and pass only if every node responds."""
    global load_level
    load_level = consistency or load_level
    level = consistency or "ALL"
    if final:
        # A local read misses transactions that were accepted but not committed here. Only a SERIAL read completes them.
        level = "SERIAL" if load_level == "SERIAL" else "LOCAL_ONE"
    reply = {} if level == "SERIAL" or op == "write" else {"node": HOST}
    match op:
        case "setup":
            create_schema()
        case "write":
            update(level, key, "value = ?", value)
        case "read":
            reply["found"] = is_committed(key) if final else select(level, key, "value") is not None
        case "put" if level == "SERIAL":
            reply["replaced"] = as_list(compare_and_set(key, lambda _: value))
        case "put":
            reply["replaced"] = as_list(select("LOCAL_ONE", key, "value"))
            update(level, key, "value = ?", value)
        case "get":
            reply["value"] = as_list(select(level, key, "value"))
        # Counter columns do not support transactions, so SERIAL counts in an ordinary column.
        case "increment" if level == "SERIAL":
            compare_and_set(key, lambda total: (total or 0) + value)
        case "increment":
            update(level, key, "total = total + ?", value, "counters")
        case "count" if level == "SERIAL":
            reply["value"] = select(level, key, "value") or 0
        case "count":
            reply["value"] = select(level, key, "total", "counters") or 0
        case "insert":
            update(level, key, "elements = elements + ?", {value})
        case "remove":
            update(level, key, "elements = elements - ?", {value})
        case "members":
            reply["value"] = list(select(level, key, "elements") or [])
        case _:
            raise NoEffect(f"driver.py does not implement {op}")
    return reply


def handle(request):
    reply = {"id": request.pop("id")}
    try:
        reply.update(perform(**request), outcome="ok")
    except Exception as error:
        reply.update(outcome="failed" if isinstance(error, NoEffect) else "unknown", error=str(error))
    with printing:
        print(json.dumps(reply), flush=True)


for line in sys.stdin:
    threading.Thread(target=handle, args=[json.loads(line)], daemon=True).start()
