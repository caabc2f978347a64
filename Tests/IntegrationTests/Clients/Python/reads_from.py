"""A pytest plugin that lets the tests of python-mysql-replication read the binlog from READS_FROM, a port of 127.0.0.1.

All else goes to the MySQL server at the port PRIMARY. Both take the user READS_AS with the password in MYSQL_PWD. The tests expect to be
alone with a server whose binlog they reset. Here they begin a new file instead, and remove the older ones, because after a reset the server
would be another one for a replica.
"""
import os
import time

import pymysql
import pymysqlreplication

primary = int(os.environ["PRIMARY"])
source = int(os.environ["READS_FROM"])
# SHOW BINARY LOG STATUS, in the words of the server's release.
show_status = os.environ["SHOW_STATUS"]
# With TLS each connection takes a tenth of a second, and the tests make a thousand.
login = {"host": "127.0.0.1", "user": os.environ["READS_AS"], "passwd": os.environ["MYSQL_PWD"], "ssl_disabled": True}


def status(port):
    with pymysql.connect(port=port, **login) as connection, connection.cursor() as cursor:
        cursor.execute(show_status)
        row = cursor.fetchone()
        return row[0], row[4]


has_written = True


def wait_for_source():
    """Waits until the source has what the tests have written."""
    global has_written
    if not has_written:
        return
    end = time.monotonic() + 30
    while status(source) != status(primary):
        if time.monotonic() > end:
            raise TimeoutError(f"{status(source)} instead of {status(primary)}")
        time.sleep(0.01)
    has_written = False


class Reader(pymysqlreplication.BinLogStreamReader):
    def __init__(self, connection_settings, *arguments, ctl_connection_settings=None, **options):
        wait_for_source()
        super().__init__(
            dict(connection_settings, port=source), *arguments,
            ctl_connection_settings=ctl_connection_settings or dict(connection_settings), **options)

    def fetchone(self):
        # A reader that does not block takes what is there for everything.
        wait_for_source()
        return super().fetchone()


class Cursor(pymysql.cursors.Cursor):
    def execute(self, *arguments):
        global has_written
        has_written = True
        return super().execute(*arguments)


def kill(self, thread):
    """Ends a reader's connection; the tests do it over their own connection."""
    with pymysql.connect(port=source, **login) as connection, connection.cursor() as cursor:
        cursor.execute(f"KILL {thread}")


def reset(self):
    self.execute("FLUSH BINARY LOGS")
    file = self.execute(show_status).fetchone()[0]
    self.execute(f"PURGE BINARY LOGS TO '{file}'")
    if self.stream is not None:
        self.stream.close()
    self.stream = Reader(self.database, server_id=1024, ignored_events=self.ignoredEvents())


pymysqlreplication.BinLogStreamReader = Reader
pymysql.connections.Connection.kill = kill

from pymysqlreplication.tests import base  # noqa: E402: it takes the reader from above

settings = dict(login, port=primary, charset="utf8", db="pymysqlreplication_test", cursorclass=Cursor)
base.get_databases = lambda: {"mysql-5": settings}
base.PyMySQLReplicationTestCase.resetBinLog = reset
