"""tools.py NAME ARGUMENTS: the server's programs, as far as opengauss-ctl and a rebuild by hand use them (pg_ctl.cpp)."""

import getopt
import os
import signal
import sys
import time

sys.path.insert(0, os.path.dirname(os.path.dirname(os.path.abspath(__file__))))

from standin import files  # noqa: E402


def wait_until(condition):
    end = time.monotonic() + 60
    while not condition():
        if time.monotonic() > end:
            sys.exit("timed out")
        time.sleep(0.005)


def start(data, mode, product):
    if files.running(data):
        sys.exit("another server might be running")
    role = mode.capitalize()
    files.write(data, "gaussdb.state", role)
    pid = os.fork()
    if pid:
        return wait_until(lambda: files.running(data) == pid or os.waitpid(pid, os.WNOHANG)[0] and sys.exit("could not start server"))
    from standin import server, session
    os.setsid()
    log = os.open(os.path.join(data, "log"), os.O_RDWR | os.O_CREAT | os.O_APPEND)
    for fd in range(3):
        os.dup2(log, fd)
    os.closerange(3, 1024)
    server.Server(data, role, product).run(session.serve)
    os._exit(0)


def build(data, product):
    """From whichever node is the primary; the stand-ins' directories lie side by side. It leaves the server running."""
    folder = os.path.dirname(os.path.dirname(data))
    others = [os.path.join(folder, name, "data") for name in os.listdir(folder) if os.path.isdir(os.path.join(folder, name))]
    source, = (other for other in others if files.running(other) and files.read(other, "gaussdb.state") == "Primary")
    for name in ("wal", "control"):
        files.write(data, name, files.read(source, name))
    files.take(data, "disable_conn_file")
    start(data, "standby", product)


def ctl(product, verb, *arguments):
    options = dict(getopt.getopt(arguments, "D:M:m:t:b:W")[0])
    data = options["-D"]
    pid, role = files.running(data), files.read(data, "gaussdb.state")
    if verb == "start":
        return start(data, options.get("-M", "normal"), product)
    if verb == "stop" or verb == "build" and pid:
        os.kill(pid or sys.exit("Is server running?"), signal.SIGINT if options.get("-m", "fast") == "fast" else signal.SIGKILL)
        wait_until(lambda: not os.path.exists(f"/proc/{pid}/fd/0"))
    if verb == "build":
        return build(data, product)
    if not pid:
        sys.exit("no server running")
    if verb in ("notify", "failover"):
        needs, name, becomes = ("Pending", options["-M"], options["-M"].capitalize()) if verb == "notify" else ("Standby", verb, "Primary")
        if role != needs and (verb, role) != ("failover", "Primary"):
            sys.exit(f"cannot {verb} server; server is not in {needs.lower()} mode")
        if role == needs:
            files.write(data, name, "")
            os.kill(pid, signal.SIGUSR1)
        wait_until(lambda: "-W" in options or files.read(data, "gaussdb.state") == becomes)
    elif verb not in ("status", "stop"):
        sys.exit(f'unrecognized operation mode "{verb}"')


def sql(_product, *arguments):
    import psycopg2
    options = dict(getopt.getopt(arguments, "mXAtd:p:h:c:")[0])
    try:
        connection = psycopg2.connect(host=options["-h"], port=options["-p"], dbname=options["-d"], user="omm", application_name="gsql",
                                      options="-c xc_maintenance_mode=on" * ("-m" in options))
        connection.autocommit = True
        cursor = connection.cursor()
        cursor.execute(options["-c"])
    except psycopg2.Error as error:
        sys.exit(str(error))
    for row in cursor:
        print("|".join(value or "" for value in row))


PROGRAMS = {"opengauss": {"gs_ctl": ctl, "gsql": sql}, "vastbase": {"vb_ctl": ctl, "vsql": sql}}

if __name__ == "__main__":
    kind, = (kind for kind, names in PROGRAMS.items() if sys.argv[1] in names)
    PROGRAMS[kind][sys.argv[1]]({"opengauss": "openGauss", "vastbase": "Vastbase"}[kind], *sys.argv[2:])
