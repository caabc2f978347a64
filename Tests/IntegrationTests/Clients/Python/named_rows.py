"""Prints the column `id` of each row that is inserted into a table, as python-mysql-replication reads it from the end of a server's binlog.

Usage: named_rows.py HOST PORT USER SERVER_ID DATABASE TABLE, with the password in MYSQL_PWD. If the binlog has no names of columns, the library
asks the same server for them. Any error ends the script.
"""
import os
import sys

from pymysqlreplication import BinLogStreamReader
from pymysqlreplication.row_event import WriteRowsEvent

host, port, user, server_id, database, table = sys.argv[1:]
reader = BinLogStreamReader(
    connection_settings={"host": host, "port": int(port), "user": user, "passwd": os.environ["MYSQL_PWD"]}, server_id=int(server_id),
    blocking=True, resume_stream=True, use_column_name_cache=True, only_events=[WriteRowsEvent])
for event in reader:
    # The library's own filters would keep the table ids of a primary that has crashed.
    if (event.schema, event.table) != (database, table):
        continue
    for row in event.rows:
        print(row["values"]["id"], flush=True)
