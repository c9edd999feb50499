"""Initiates the replica set, unless it exists."""
import os
from pymongo import MongoClient

hosts = ["mongo1", "mongo2", "mongo3"]
servers = [MongoClient(host, directConnection=True, serverSelectionTimeoutMS=120_000).admin for host in hosts]
# The list makes this wait for every server.
if not any(["setName" in server.command("hello") for server in servers]):
    servers[0].command("replSetInitiate", {
        "_id": "shop",
        "members": [{"_id": index, "host": host} for index, host in enumerate(hosts)],
        "settings": {"electionTimeoutMillis": int(os.environ["ELECTION_TIMEOUT"])},
    })
