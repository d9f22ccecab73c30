"""MariaDB: a replica connects again while the primary still writes to its old connection, whose end it has not seen."""

import socket
import struct

import pytest

from clients import wait_for
from dbworker import Refused
from sql_server import REPLICATION_PASSWORD

pytestmark = pytest.mark.kinds("mariadb")
COM_BINLOG_DUMP = 0x12


def silent_reader(server, node):
    """A semi-synchronous replica that asks for the whole log, and then neither reads nor sends."""
    connection = server.connect("mha4rdb_n%d" % node, REPLICATION_PASSWORD, tcp=True)
    connection._sock.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, 65536)
    connection.query("SET @rpl_semi_sync_slave = 1, @mariadb_slave_capability = 4, @master_binlog_checksum = 'CRC32'")
    connection._execute_command(COM_BINLOG_DUMP, struct.pack("<IHI", 4, 0, node))
    return connection


@pytest.fixture
def held_up(request, apart):
    """The workers, under the rule in the parameter, while nobody can log in to the primary; and the connection of a third node."""
    first, second = apart
    first.server.query("CREATE DATABASE filler")
    first.server.query("CREATE TABLE filler.t (v MEDIUMTEXT)")
    for _ in range(16):  # more than the sockets hold
        first.server.query("INSERT INTO filler.t VALUES (%s)", "x" * 1_000_000)
    first.ask("set_commit_rule", epoch=3, acks=request.param)
    with first.server.root() as cursor, silent_reader(first.server, 2), silent_reader(first.server, 3) as third:
        def count(condition):
            return cursor.execute("SELECT ID FROM information_schema.PROCESSLIST WHERE USER LIKE 'mha4rdb\\_n%' AND " + condition)

        wait_for(lambda: count("STATE = 'Writing to net' AND TIME_MS > 1000") == 2)
        second.ask("follow", host=first.server.host, port=first.server.port, epoch=3)
        wait_for(lambda: count("COMMAND = 'Busy'") and count("STATE = 'starting' AND TIME_MS > 200"))
        yield first, second, third


@pytest.mark.parametrize("held_up", [0], indirect=True)
def test_logins_and_the_replica_go_on_once_the_rule_is_set_again(held_up):
    first, second, _third = held_up
    first.wait(lambda o: o["replicas_locked_out"])
    first.ask("set_commit_rule", epoch=3, acks=0)
    first.server.app().close()
    second.catch_up(first.server)
    assert not first.fresh()["replicas_locked_out"]


@pytest.mark.parametrize("held_up", [0, 1], indirect=True)
def test_a_withdrawal_meanwhile_does_not_cost_the_worker_its_session(held_up):
    """It could not log in again to lower the rule."""
    first, _second, _third = held_up
    with pytest.raises(Refused, match="have not ended"):
        first.ask("set_acknowledging", epoch=3, node="n2", allowed=False)
    first.ask("set_commit_rule", epoch=3, acks=0)
    first.server.app().close()


@pytest.mark.parametrize("held_up", [1], indirect=True)
def test_a_withdrawal_afterwards_ends_the_old_connection(held_up):
    first, _second, third = held_up
    third._force_close()  # any news from another replica lets the server go on
    first.server.app().close()
    assert "n2" not in first.ask("set_acknowledging", epoch=3, node="n2", allowed=False)["observation"]["acknowledgers"]
