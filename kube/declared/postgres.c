/* PostgreSQL's dialect. It has no privilege for all of a database's tables. So each database has a role for each kind of
 * access, which gets the privileges on every object, and a grant is a membership: revoking that touches nothing else. */
#include "common/base/run.h"
#include "kube/declared/dialect.h"
#include "kube/pod/server.h"

/* Not in the schema mha4rdb, which a restore replaces. */
#define LEDGER "mha4rdb_kube.declared"
#define SEAL "encode(sha256(convert_to(concat(rolpassword, rolcanlogin), 'UTF8')), 'hex')"
#define PSQL "-qAt", "-v", "ON_ERROR_STOP=1", "-v", "VERBOSITY=terse"

// clang-format off
/* What an extension has made keeps the privileges that the extension gave it. */
#define NO_EXTENSIONS(catalogue) \
    "NOT EXISTS (SELECT FROM pg_depend WHERE classid = '" catalogue "'::regclass AND objid = o.oid AND deptype = 'e')"

/* Default privileges cover at once what an account creates. A superuser's tables wait for the next run, because an
 * extension's would get the defaults too. */
static const char fill_role[] =
    "WITH rights(class, code, privilege, accesses) AS (VALUES\n"
    "    ('DATABASE', NULL, '{CONNECT}'::text[], '{read,write,all}'::text[]), ('DATABASE', NULL, '{TEMPORARY}', '{write,all}'),\n"
    "    ('DATABASE', NULL, '{CREATE}', '{all}'), ('SCHEMA', 'n', '{USAGE}', '{read,write,all}'), ('SCHEMA', 'n', '{CREATE}', '{all}'),\n"
    "    ('TABLE', 'r', '{SELECT}', '{read,write,all}'), ('TABLE', 'r', '{INSERT,UPDATE,DELETE}', '{write,all}'),\n"
    "    ('TABLE', 'r', '{TRUNCATE,REFERENCES,TRIGGER}', '{all}'),\n"
    "    ('SEQUENCE', 'S', '{SELECT}', '{read,write,all}'), ('SEQUENCE', 'S', '{USAGE,UPDATE}', '{write,all}')),\n"
    "  wanted AS (SELECT class, code, array_agg(p) AS privileges FROM rights, unnest(privilege) p\n"
    "    WHERE replace(?{access}, 'owner', 'all') = ANY (accesses) GROUP BY 1, 2),\n"
    "  spaces AS (SELECT oid, nspname, nspacl FROM pg_namespace o\n"
    "    WHERE nspname !~ '^(pg_|information_schema$|mha4rdb)' AND " NO_EXTENSIONS("pg_namespace") "),\n"
    "  creators AS (SELECT oid, rolname FROM pg_roles r WHERE NOT rolsuper AND rolname !~ '^(pg_|mha4rdb)' AND\n"
    "    (has_database_privilege(r.oid, current_database(), 'CREATE') OR pg_has_role(r.oid, (SELECT oid FROM pg_roles WHERE rolname = ?{creators}), 'MEMBER')\n"
    "     OR EXISTS (SELECT FROM spaces s WHERE has_schema_privilege(r.oid, s.oid, 'CREATE')))),\n"
    "  objects(class, prefix, target, acl) AS (\n"
    "    SELECT class, format('ALTER DEFAULT PRIVILEGES FOR ROLE %I ', rolname), class || 'S', (SELECT defaclacl FROM pg_default_acl\n"
    "      WHERE defaclrole = c.oid AND defaclnamespace = 0 AND defaclobjtype::text = code) FROM creators c, wanted WHERE code IS NOT NULL\n"
    "    UNION ALL SELECT 'DATABASE', '', format('DATABASE %I', datname), datacl FROM pg_database WHERE datname = current_database()\n"
    "    UNION ALL SELECT 'SCHEMA', '', format('SCHEMA %I', nspname), nspacl FROM spaces\n"
    "    UNION ALL SELECT class, '', format('%s %I.%I', class, nspname, relname), relacl\n"
    "      FROM pg_class o JOIN spaces s ON s.oid = relnamespace, LATERAL (SELECT CASE relkind WHEN 'S' THEN 'SEQUENCE' ELSE 'TABLE' END) k(class)\n"
    "      WHERE relkind IN ('r', 'p', 'v', 'm', 'f', 'S') AND " NO_EXTENSIONS("pg_class") ")\n"
    "SELECT format('%sGRANT %s ON %s TO %I', prefix, array_to_string(privileges, ', '), target, ?{role}) FROM objects JOIN wanted USING (class)\n"
    "  WHERE NOT privileges <@ ARRAY(SELECT privilege_type FROM aclexplode(acl) WHERE grantee = (SELECT oid FROM pg_roles WHERE rolname = ?{role}))\n"
    "  ORDER BY prefix = '' \\gexec\n";

const struct dialect dialect_postgresql = {
    .client = ARGV(PSQL),
    .script_client = ARGV(PSQL, "-f", "-"),
    .private_server = ARGV("postgres", "-D", NEW_DATA, "--listen_addresses=", "--fsync=off", "--statement_timeout=0"),
    /* A database's owner can choose these for all who connect to it. */
    .session = "SET search_path = pg_catalog, pg_temp;\nSET default_transaction_read_only = off;\nSET lock_timeout = '5s';\nSET jit = off;\n",
    .survey =
        "SELECT json_build_object('kind', kind, 'account', account, 'database', db, 'access', access, 'found', CASE\n"
        "  WHEN kind = 'account' THEN (SELECT CASE " SEAL " WHEN seal THEN mark ELSE '' END FROM pg_authid WHERE rolname = account)\n"
        "  WHEN kind = 'database' THEN (SELECT '' FROM pg_database WHERE datname = db)\n"
        "  WHEN access = 'owner' THEN (SELECT '' FROM pg_database WHERE datname = db AND pg_get_userbyid(datdba) = account)\n"
        "  ELSE (SELECT '' FROM pg_auth_members WHERE pg_get_userbyid(roleid) = mark AND pg_get_userbyid(member) = account LIMIT 1)\n"
        "  END) FROM " LEDGER,
    .if_ledger = "SELECT ?{survey} WHERE to_regclass('" LEDGER "') IS NOT NULL \\gexec\n",
    .create_ledger =
        "CREATE SCHEMA IF NOT EXISTS mha4rdb_kube;\n"
        "CREATE TABLE IF NOT EXISTS " LEDGER " (kind text, account text, db text, access text, mark text, seal text,\n"
        "  PRIMARY KEY (kind, account, db, access));\n",
    .add_row = "INSERT INTO " LEDGER " VALUES (?{kind}, ?{account}, ?{database}, ?{access}, ?{role}) ON CONFLICT DO NOTHING;\n",
    .remove_row = "DELETE FROM " LEDGER " WHERE (kind, account, db, access) = (?{kind}, ?{account}, ?{database}, ?{access});\n",
    .create_account = "SELECT format('CREATE ROLE %I', ?{account}) WHERE NOT EXISTS (SELECT FROM pg_roles WHERE rolname = ?{account}) \\gexec\n",
    .set_password =
        "ALTER ROLE ^{account} LOGIN PASSWORD ?{password};\n"
        "UPDATE " LEDGER " SET mark = ?{proof}, seal = (SELECT " SEAL " FROM pg_authid WHERE rolname = account)\n"
        "  WHERE kind = 'account' AND account = ?{account};\n",
    .lock_account = "ALTER ROLE ^{account} NOLOGIN;\n",
    .create_database =
        "SELECT format('CREATE DATABASE %I', ?{database}) WHERE NOT EXISTS (SELECT FROM pg_database WHERE datname = ?{database}) \\gexec\n",
    .grant =
        "SELECT format('CREATE ROLE %I', ?{role}) WHERE NOT EXISTS (SELECT FROM pg_roles WHERE rolname = ?{role}) \\gexec\n"
        "GRANT ^{role} TO ^{account};\n",
    .revoke = "REVOKE ^{role} FROM ^{account};\n",
    .give = "ALTER DATABASE ^{database} OWNER TO ^{account};\n",
    .take_back =
        "SELECT format('ALTER DATABASE %I OWNER TO postgres', datname) FROM pg_database\n"
        "  WHERE datname = ?{database} AND pg_get_userbyid(datdba) = ?{account} \\gexec\n",
    .fill_role = fill_role,
    .owner_role = "pg_database_owner",
    .create_extension =
        "SELECT 'SET search_path = public', format('CREATE EXTENSION %I CASCADE', ?{extension}), 'SET search_path = pg_catalog, pg_temp'\n"
        "  WHERE NOT EXISTS (SELECT FROM pg_extension WHERE extname = ?{extension}) \\gexec\n",
    /* As with the official image's scripts: they may do anything, and what they create is the application's. */
    .before_scripts = "ALTER ROLE ^{account} SUPERUSER;\n",
    .after_scripts = "ALTER ROLE ^{account} NOSUPERUSER;\n",
};
// clang-format on
