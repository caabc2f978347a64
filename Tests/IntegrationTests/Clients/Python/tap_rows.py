"""Runs tap-mysql again and again, as a scheduler does, and prints the column `id` of each record of a table.

Usage: tap_rows.py HOST PORT USER SNAPSHOT_PORT DATABASE TABLE FOLDER, with the password in MYSQL_PWD. The first run copies the rows from the
MySQL server at HOST:SNAPSHOT_PORT. The tap's files are in FOLDER. A run that fails ends the script.

Each run locks FOLDER/running. The tap fails if a table appears while it reads the definitions, so a change of the schema must take that lock.
"""
import fcntl
import json
import os
import signal
import subprocess
import sys
import time

host, port, user, snapshot_port, database, table, folder = sys.argv[1:]
# An exception also ends the tap that is running.
signal.signal(signal.SIGTERM, lambda *_: sys.exit())


def file(name, content):
    path = f"{folder}/{name}.json"
    with open(path, "w") as output:
        json.dump(content, output)
    return path


def tap(at, *options):
    config = {"host": host, "port": at, "user": user, "password": os.environ["MYSQL_PWD"], "filter_dbs": database}
    program = os.path.join(os.path.dirname(sys.executable), "tap-mysql")
    with open(f"{folder}/running", "w") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        return subprocess.run([program, "--config", file("config", config), *options], check=True, stdout=subprocess.PIPE).stdout


stream = next(stream for stream in json.loads(tap(port, "--discover"))["streams"] if stream["table_name"] == table)
for entry in stream["metadata"]:
    if not entry["breadcrumb"]:
        entry["metadata"].update({"selected": True, "replication-method": "LOG_BASED"})
catalog = file("catalog", {"streams": [stream]})
state = {}
while True:
    for line in tap(port if state else snapshot_port, "--catalog", catalog, "--state", file("state", state)).splitlines():
        message = json.loads(line)
        if message["type"] == "RECORD":
            print(message["record"]["id"], flush=True)
        elif message["type"] == "STATE":
            state = message["value"]
    time.sleep(1)
