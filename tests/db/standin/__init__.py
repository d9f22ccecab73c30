"""A stand-in for openGauss, written from its source of 1 August 2025 (commit 7e1fc94a), which the comments cite. It is no database.

  files.py    the data directory
  server.py   roles, WAL, replay, replication and the wait of a commit
  session.py  the PostgreSQL wire protocol, and statements: SQLite evaluates them over the server's state
  tools.py    gs_ctl and gsql, also under Vastbase's names

Settings named standin_* make it slow, or wrong, on purpose."""
