-- The accounts of mha4rdb: run this on every database host as root, before the cluster's first start, with your own passwords.
-- Without logging, so that no server has a transaction that another one lacks.
-- IF NOT EXISTS: where these statements are logged after all they come to servers that may have the accounts already.
SET SESSION sql_log_bin = 0;
-- Keeps the passwords out of the general and the slow query log.
SET SESSION sql_log_off = 1, long_query_time = 31536000;

-- The agent's own, on this host only: the password stands in /etc/mha4rdb/db.password.
-- SHOW VIEW is for finding tables that are not InnoDB.
CREATE USER IF NOT EXISTS 'mha4rdb'@'localhost' IDENTIFIED BY 'password one' PASSWORD EXPIRE NEVER;
GRANT RELOAD, PROCESS, SHOW DATABASES, SHOW VIEW, BINLOG MONITOR, BINLOG ADMIN, CONNECTION ADMIN, READ_ONLY ADMIN,
      REPLICATION MASTER ADMIN, REPLICATION SLAVE ADMIN, SLAVE MONITOR, CREATE USER
      ON *.* TO 'mha4rdb'@'localhost';
-- So that it can make the account of a node that joins later.
GRANT REPLICATION SLAVE ON *.* TO 'mha4rdb'@'localhost' WITH GRANT OPTION;
-- So that it can enable events on a new primary, under their own definers.
GRANT EVENT, SET USER ON *.* TO 'mha4rdb'@'localhost';
GRANT SELECT ON mysql.* TO 'mha4rdb'@'localhost';
GRANT ALL PRIVILEGES ON mha4rdb.* TO 'mha4rdb'@'localhost';
-- Only for mhactl verify.
GRANT SELECT ON *.* TO 'mha4rdb'@'localhost';

-- The replicas', from the other hosts: one for each node, named after it (replication_user = "mha4rdb_%n"), and one for those who
-- stand by, whose acknowledgements never count. All have one password: it stands in /etc/mha4rdb/replication.password.
CREATE USER IF NOT EXISTS 'mha4rdb_db1'@'192.0.2.%' IDENTIFIED BY 'password two' PASSWORD EXPIRE NEVER;
GRANT REPLICATION SLAVE ON *.* TO 'mha4rdb_db1'@'192.0.2.%';
CREATE USER IF NOT EXISTS 'mha4rdb_db2'@'192.0.2.%' IDENTIFIED BY 'password two' PASSWORD EXPIRE NEVER;
GRANT REPLICATION SLAVE ON *.* TO 'mha4rdb_db2'@'192.0.2.%';
CREATE USER IF NOT EXISTS 'mha4rdb_standby'@'192.0.2.%' IDENTIFIED BY 'password two' PASSWORD EXPIRE NEVER;
GRANT REPLICATION SLAVE, SHOW DATABASES ON *.* TO 'mha4rdb_standby'@'192.0.2.%';

SET SESSION sql_log_bin = 1;
SET SESSION sql_log_off = 0, long_query_time = DEFAULT;
