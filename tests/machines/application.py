"""An ordinary application: it inserts rows with a common driver, and connects again after any error.

    application.py SERVER PORT NOTES ADDRESS...

It tries the addresses in turn, and appends each acknowledgement to NOTES in the form of tests/cluster/bed/writer.py.
"""

import contextlib
import itertools
import sys
import time

import psycopg2
import pymysql

PACE_S = 0.05


def connect(server, address, port):
    if server != "postgresql":
        return pymysql.connect(host=address, port=port, database="shop", user="app", password="app", autocommit=True, connect_timeout=2,
                               read_timeout=5)
    connection = psycopg2.connect(host=address, port=port, dbname="shop", user="app", password="app", connect_timeout=2, keepalives_idle=2,
                                  keepalives_interval=1, tcp_user_timeout=5000)
    connection.autocommit = True
    return connection


def now_ns():
    return time.clock_gettime_ns(time.CLOCK_BOOTTIME)


def main(server, port, path, *addresses):
    with open(path, "a", buffering=1) as notes:
        for address in itertools.cycle(addresses):
            try:
                with contextlib.closing(connect(server, address, int(port))) as connection:
                    while True:
                        sent = now_ns()
                        connection.cursor().execute("INSERT INTO writes (k) VALUES (%s)", (sent,))
                        print("A", sent, sent, now_ns(), file=notes)
                        time.sleep(PACE_S)
            except (psycopg2.Error, pymysql.Error) as error:
                print("F", now_ns(), *str(error).split(), file=notes)
            time.sleep(PACE_S)


if __name__ == "__main__":
    main(*sys.argv[1:])
