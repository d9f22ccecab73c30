-- The accounts of mha4rdb on MySQL: run this on every database host as root, before the cluster's first start, with your own passwords.
-- A server that is closed is opened for it and closed again; one that serves stays open. Nothing is logged, so that no server has a
-- transaction that another one lacks.
-- IF NOT EXISTS: where these statements are logged after all they come to servers that may have the accounts already.
--
-- Error 1820 or 1862: MySQL's own RPM wants a new password for root first, and a closed server takes none. So start it open, without a log:
--   systemctl set-environment MYSQLD_OPTS='--super-read-only=OFF --skip-log-bin'; systemctl restart mysqld
--   grep 'temporary password' /var/log/mysqld.log
--   mysql -u root -p --connect-expired-password -e "ALTER USER USER() IDENTIFIED BY 'password three'"
--   systemctl unset-environment MYSQLD_OPTS; systemctl restart mysqld

SET @closed = @@GLOBAL.super_read_only;
SET GLOBAL super_read_only = OFF;
SET SESSION sql_log_bin = 0;
-- Keeps the passwords out of the general and the slow query log.
SET SESSION sql_log_off = 1, long_query_time = 31536000;

-- The agent's own, on this host only: the password stands in /etc/mha4rdb/db.password.
CREATE USER IF NOT EXISTS 'mha4rdb'@'localhost' IDENTIFIED BY 'password one' PASSWORD EXPIRE NEVER;
GRANT RELOAD, PROCESS, SHOW DATABASES, SHOW VIEW, REPLICATION CLIENT, CREATE USER ON *.* TO 'mha4rdb'@'localhost';
GRANT REPLICATION_SLAVE_ADMIN, SYSTEM_VARIABLES_ADMIN, CONNECTION_ADMIN, SYSTEM_USER, CLONE_ADMIN ON *.* TO 'mha4rdb'@'localhost';
-- So that it can make the account of a node that joins later.
GRANT REPLICATION SLAVE, SHOW VIEW, BACKUP_ADMIN ON *.* TO 'mha4rdb'@'localhost' WITH GRANT OPTION;
-- So that it can enable events on a new primary, under their own definers. The privilege for that got a new name in 8.2.
SET @events = CONCAT('GRANT EVENT, ', IF(@@version RLIKE '^8[.][01][.]', 'SET_USER_ID', 'SET_ANY_DEFINER'), ' ON *.* TO mha4rdb@localhost');
PREPARE events FROM @events;
EXECUTE events;
GRANT SELECT ON mysql.* TO 'mha4rdb'@'localhost';
GRANT SELECT ON performance_schema.* TO 'mha4rdb'@'localhost';
GRANT ALL PRIVILEGES ON mha4rdb.* TO 'mha4rdb'@'localhost';
-- Only for mhactl verify.
GRANT SELECT ON *.* TO 'mha4rdb'@'localhost';

-- The replicas', from the other hosts: one for each node, named after it (replication_user = "mha4rdb_%n"), and one for those who
-- stand by, whose acknowledgements never count. All have one password, of 32 characters at most: it stands in
-- /etc/mha4rdb/replication.password.
-- BACKUP_ADMIN is for CLONE, by which a replica is made anew. SHOW VIEW, here and above, is for finding tables that are not InnoDB, which CLONE
-- copies without their rows: it shows how tables are made, not what is in them.
CREATE USER IF NOT EXISTS 'mha4rdb_db1'@'192.0.2.%' IDENTIFIED BY 'password two' PASSWORD EXPIRE NEVER;
GRANT REPLICATION SLAVE, BACKUP_ADMIN, SHOW VIEW ON *.* TO 'mha4rdb_db1'@'192.0.2.%';
CREATE USER IF NOT EXISTS 'mha4rdb_db2'@'192.0.2.%' IDENTIFIED BY 'password two' PASSWORD EXPIRE NEVER;
GRANT REPLICATION SLAVE, BACKUP_ADMIN, SHOW VIEW ON *.* TO 'mha4rdb_db2'@'192.0.2.%';
CREATE USER IF NOT EXISTS 'mha4rdb_standby'@'192.0.2.%' IDENTIFIED BY 'password two' PASSWORD EXPIRE NEVER;
GRANT REPLICATION SLAVE, BACKUP_ADMIN, SHOW VIEW ON *.* TO 'mha4rdb_standby'@'192.0.2.%';

SET SESSION sql_log_bin = 1;
SET SESSION sql_log_off = 0, long_query_time = DEFAULT;
SET GLOBAL super_read_only = @closed;
