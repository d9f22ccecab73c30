#include "backup/postgres/table_scripts.h"

#include <stddef.h>

#include "backup/restore/table_job.h"

/* The lines are the statements' own. */
/* clang-format off */

#define SCHEMA "current_setting('restore.schema')"
#define TABLE "current_setting('restore.table')"
#define ROOT "format('%I.%I', " SCHEMA ", " TABLE ")::regclass"
#define BACK "current_setting('restore.back')::bool"
#define WORK "current_setting('restore.work')"
#define FAMILY "SELECT " ROOT "::oid AS id UNION SELECT relid FROM pg_partition_tree(" ROOT ")"
#define IN_FAMILY "IN (SELECT id FROM family)"
#define IN_A_COPY "'left out, as a copy must not act on the live data'"
#define THIS_DATABASE "(SELECT oid FROM pg_database WHERE datname = current_database())"
/* Its bytes, which are the same in databases of any encoding. */
#define ROLE "encode(convert_to(rolname, getdatabaseencoding()), 'hex')"
#define VIEW_RULES "pg_rewrite r JOIN pg_class v ON v.oid = ev_class AND relkind = 'v' AND rulename = '_RETURN'"
/* These refer to a table by its OID, so they would follow the kept one. Only views are defined again. */
#define DEPENDANTS \
    "WITH family AS (" FAMILY "), own AS (\n" \
    "  SELECT 'pg_class'::regclass::oid AS classid, id AS objid FROM family\n" \
    "  UNION SELECT classid, objid FROM pg_depend WHERE refclassid = 'pg_class'::regclass\n" \
    "    AND refobjid " IN_FAMILY " AND deptype IN ('a', 'i') AND classid <> 'pg_publication_rel'::regclass)\n" \
    "SELECT string_agg(what, ', ' ORDER BY what) FROM (\n" \
    "  SELECT pg_describe_object(d.classid, d.objid, 0) AS what\n" \
    "  FROM pg_depend d JOIN own ON (d.refclassid, d.refobjid) = (own.classid, own.objid)\n" \
    "  WHERE (deptype = 'n' OR d.classid = 'pg_publication_rel'::regclass)\n" \
    "    AND (d.classid, d.objid) NOT IN (SELECT * FROM own)\n" \
    "    AND (d.classid, d.objid) NOT IN (SELECT r.tableoid, r.oid FROM " VIEW_RULES ")\n" \
    "  UNION SELECT 'its place in ' || inhparent::regclass FROM pg_inherits WHERE inhrelid = " ROOT "\n" \
    "  UNION SELECT 'the definition of ' || pg_describe_object(tableoid, oid, 0) FROM pg_class\n" \
    "    WHERE oid = " ROOT " AND relkind NOT IN ('r', 'p')) AS found\n"

const char pg_script_databases[] =
    "SELECT datname, '', '' FROM pg_database WHERE datallowconn AND datconnlimit <> -2 ORDER BY 1;\n";

const char pg_script_tables[] =
    "SELECT nspname, relname FROM pg_class JOIN pg_namespace n ON n.oid = relnamespace\n"
    "WHERE relkind IN ('r', 'p') AND nspname !~ '^pg_' ORDER BY 1, 2;\n";

const char pg_script_schema_publications[] =
    "SELECT pubname FROM pg_publication p JOIN pg_publication_namespace ON pnpubid = p.oid\n"
    "JOIN pg_namespace n ON n.oid = pnnspid WHERE nspname = " SCHEMA ";\n";

const char pg_script_roles[] =
    "SELECT 'set', 'roles', json_agg(" ROLE ") FROM pg_roles;\n";

const char pg_script_objects[] =
    "SELECT 'set', 'objects', json_agg(o.type || ' ' || o.identity) FROM (\n"
    "  SELECT classid, objid FROM pg_depend WHERE refclassid = 'pg_namespace'::regclass\n"
    "    AND (classid <> 'pg_class'::regclass OR objid IN (SELECT seqrelid FROM pg_sequence))\n"
    "  UNION SELECT tableoid, oid FROM pg_extension UNION SELECT tableoid, oid FROM pg_namespace) AS d,\n"
    "  pg_identify_object(classid, objid, 0) o;\n";

const char pg_script_neighbours[] =
    "SELECT relname FROM pg_class JOIN pg_namespace n ON n.oid = relnamespace WHERE nspname = " SCHEMA "\n"
    "UNION SELECT typname FROM pg_type JOIN pg_namespace n ON n.oid = typnamespace\n"
    "WHERE nspname = " SCHEMA " AND typelem = 0;\n";

const char pg_script_dependants[] = DEPENDANTS ";\n";

/* ---- on the restored server ---- */

const char pg_script_release[] =
    "SELECT format('ROLLBACK PREPARED %L', gid) FROM pg_prepared_xacts WHERE database = current_database() \\gexec\n"
    "CREATE TEMP TABLE gone AS SELECT oid, rolname FROM pg_roles\n"
    "WHERE NOT current_setting('restore.roles')::jsonb ? " ROLE " AND oid IN (SELECT refobjid FROM pg_shdepend\n"
    "  WHERE dbid = " THIS_DATABASE " OR classid = 'pg_database'::regclass AND objid = " THIS_DATABASE ");\n"
    "SELECT 'grants', format('these roles are gone, so their grants are left out and %I owns what they did',\n"
    "  current_user), rolname FROM gone;\n"
    /* Their functions must not get a superuser's rights. */
    "SELECT format('ALTER ROUTINE %s SECURITY INVOKER', oid::regprocedure) FROM pg_proc\n"
    "WHERE prosecdef AND proowner IN (SELECT oid FROM gone) \\gexec\n"
    "SELECT format('REASSIGN OWNED BY %I TO CURRENT_USER', rolname), format('DROP OWNED BY %I', rolname)\n"
    "FROM gone \\gexec\n"
    "DELETE FROM pg_db_role_setting WHERE setrole IN (SELECT oid FROM pg_roles\n"
    "  WHERE NOT current_setting('restore.roles')::jsonb ? " ROLE ");\n";

const char pg_script_table_bytes[] =
    "SELECT sum(pg_total_relation_size(id)) FROM (" FAMILY ") AS family;\n";

const char pg_script_prepare_database[] =
    "SELECT 'keys', 'restored', conname FROM pg_constraint WHERE contype = 'f' AND conparentid = 0 ORDER BY 3;\n"
    "SELECT 'triggers', CASE WHEN " BACK " THEN 'restored after the rows'\n"
    "  ELSE 'disabled, as a copy must not act on the live data' END, name FROM (\n"
    "  SELECT tgname FROM pg_trigger WHERE NOT tgisinternal AND tgparentid = 0\n"
    "  UNION ALL SELECT evtname FROM pg_event_trigger) AS found (name) ORDER BY 3;\n"
    "SELECT format('ALTER TABLE %s DISABLE TRIGGER %I', tgrelid::regclass, tgname)\n"
    "FROM pg_trigger JOIN pg_class c ON c.oid = tgrelid WHERE NOT tgisinternal AND relkind <> 'v' AND NOT " BACK " \\gexec\n"
    /* A view's cannot be disabled. */
    "SELECT format('DROP TRIGGER %I ON %s', tgname, tgrelid::regclass)\n"
    "FROM pg_trigger JOIN pg_class c ON c.oid = tgrelid WHERE relkind = 'v' AND NOT " BACK " \\gexec\n"
    "SELECT format('ALTER EVENT TRIGGER %I DISABLE', evtname) FROM pg_event_trigger WHERE NOT " BACK " \\gexec\n"
    "SELECT 'sequences', 'go on as at the target', seqrelid::regclass::text FROM pg_sequence ORDER BY 3;\n"
    "SELECT 'grants', 'owners and grants are as at the target', '';\n"
    "SELECT 'other', 'subscriptions left out', subname FROM pg_subscription WHERE subdbid = " THIS_DATABASE ";\n"
    "SELECT 'other', 'foreign tables, which still lead to their servers', ftrelid::regclass FROM pg_foreign_table;\n"
    "SELECT 'other', 'empty, as no backup has the rows of unlogged tables', oid::regclass FROM pg_class\n"
    "WHERE relkind = 'r' AND relpersistence = 'u';\n";

const char pg_script_detach[] =
    "CREATE TEMP TABLE family AS " FAMILY ";\n"
    "SELECT 'other', CASE WHEN relispartition THEN 'it is no longer a partition; to make it one, run'\n"
    "  ELSE 'it no longer inherits from' END, CASE WHEN relispartition\n"
    "  THEN format('ALTER TABLE %s ATTACH PARTITION %I.%I %s', inhparent::regclass, " SCHEMA ",\n"
    "    current_setting('restore.name'), pg_get_expr(relpartbound, oid)) ELSE inhparent::regclass::text END\n"
    "FROM pg_inherits JOIN pg_class ON oid = inhrelid WHERE oid = " ROOT ";\n"
    "SELECT format(CASE WHEN relispartition THEN 'ALTER TABLE %s DETACH PARTITION %s'\n"
    "  ELSE 'ALTER TABLE %2$s NO INHERIT %1$s' END, inhparent::regclass, oid::regclass)\n"
    "FROM pg_inherits JOIN pg_class ON oid = inhrelid WHERE oid = " ROOT " \\gexec\n"
    "SELECT 'other', 'without the tables that inherited from it', inhrelid::regclass FROM pg_inherits\n"
    "WHERE inhparent = " ROOT " AND inhrelid NOT " IN_FAMILY ";\n"
    "SELECT 'other', 'empty, as no backup has the rows of unlogged tables', oid::regclass FROM pg_class\n"
    "WHERE oid " IN_FAMILY " AND relpersistence = 'u';\n"
    "SELECT 'other', 'only --database brings back the large objects that these columns may refer to', attname\n"
    "FROM pg_attribute JOIN pg_type t ON t.oid = atttypid WHERE attrelid = " ROOT " AND attnum > 0\n"
    "  AND 'oid'::regtype IN (t.oid, typbasetype) AND EXISTS (SELECT FROM pg_largeobject_metadata);\n"
    "SELECT 'other', 'it is not added to these publications again', pubname\n"
    "FROM pg_publication_rel JOIN pg_publication p ON p.oid = prpubid WHERE prrelid = " ROOT ";\n"
    "SELECT DISTINCT 'other', 'these views are not created again', ev_class::regclass::text\n"
    "FROM pg_depend JOIN pg_rewrite r ON (r.tableoid, r.oid) = (classid, objid) WHERE rulename = '_RETURN'\n"
    "  AND refobjid = " ROOT " AND refclassid = 'pg_class'::regclass\n"
    "  AND " BACK " AND current_setting('restore.kept') = '';\n"
    "SELECT 'keys', CASE WHEN conrelid NOT " IN_FAMILY "\n"
    "  THEN 'other tables are unchanged, so these do not refer to it'\n"
    "  WHEN confrelid " IN_FAMILY " THEN 'restored' ELSE " IN_A_COPY " END,\n"
    "  CASE WHEN conrelid " IN_FAMILY " THEN conname::text ELSE format('%s (%s)', conrelid::regclass, conname) END\n"
    "FROM pg_constraint WHERE contype = 'f' AND conparentid = 0\n"
    "  AND (confrelid " IN_FAMILY " OR conrelid " IN_FAMILY " AND NOT " BACK ") ORDER BY 3;\n"
    "CREATE TEMP TABLE actors AS\n"
    "  SELECT 'TRIGGER' AS type, tgname AS name, tgrelid::regclass AS host FROM pg_trigger\n"
    "  WHERE tgrelid " IN_FAMILY " AND NOT tgisinternal AND tgparentid = 0\n"
    "  UNION ALL SELECT 'RULE', rulename, ev_class FROM pg_rewrite WHERE ev_class " IN_FAMILY ";\n"
    "SELECT 'triggers', CASE WHEN " BACK " THEN 'restored after the rows' ELSE " IN_A_COPY " END, name\n"
    "FROM actors ORDER BY 3;\n"
    "SELECT format('DROP %s %I ON %s', type, name, host) FROM actors WHERE NOT " BACK " \\gexec\n"
    "SELECT 'grants', format('as at the target, with the owner %s', relowner::regrole), coalesce(name, '')\n"
    "FROM pg_class c LEFT JOIN LATERAL (\n"
    "  SELECT DISTINCT CASE grantee WHEN 0 THEN 'PUBLIC' ELSE grantee::regrole::text END AS name\n"
    "  FROM (SELECT relacl UNION ALL SELECT attacl FROM pg_attribute WHERE attrelid = c.oid) AS lists (acl),\n"
    "    aclexplode(acl) WHERE grantee <> relowner) AS granted ON true WHERE c.oid = " ROOT " ORDER BY 3;\n";

const char pg_script_gather[] =
    "CREATE TEMP TABLE family AS " FAMILY ";\n"
    /* Down to an object's parts, and up to what those depend on, but never to another table. */
    "CREATE TEMP TABLE needed AS WITH RECURSIVE part (classid, objid) AS (\n"
    "  SELECT 'pg_class'::regclass::oid, id FROM family\n"
    "  UNION SELECT next.* FROM part p, LATERAL (\n"
    "    SELECT classid, objid FROM pg_depend WHERE (refclassid, refobjid) = (p.classid, p.objid)\n"
    "      AND deptype IN ('a', 'i') AND classid <> 'pg_publication_rel'::regclass\n"
    "    UNION ALL SELECT refclassid, refobjid FROM pg_depend WHERE (classid, objid) = (p.classid, p.objid)\n"
    "      AND refclassid <> 'pg_namespace'::regclass AND (refclassid <> 'pg_class'::regclass\n"
    "        OR refobjid IN (SELECT seqrelid FROM pg_sequence))) AS next)\n"
    "SELECT p.*, replace(o.type, ' object', '') AS type, o.identity, d.refobjid AS space,\n"
    "  p.classid = 'pg_class'::regclass AND p.objid " IN_FAMILY " OR o.type = 'statistics object' AS own,\n"
    "  current_setting('restore.objects')::jsonb ? (o.type || ' ' || o.identity) AS present,\n"
    "  o.type = 'sequence' AND EXISTS (SELECT FROM pg_depend WHERE (classid, objid) = (p.classid, p.objid)\n"
    "    AND refclassid = classid AND refobjid " IN_FAMILY ") AS follows\n"
    "FROM part p CROSS JOIN pg_identify_object(p.classid, p.objid, 0) o\n"
    "  LEFT JOIN pg_depend d ON (d.classid, d.objid, d.refclassid) = (p.classid, p.objid, 'pg_namespace'::regclass)\n"
    "WHERE (d.objid IS NOT NULL OR o.type = 'extension') AND (o.type IN ('table', 'sequence') OR NOT EXISTS (\n"
    "  SELECT FROM pg_depend WHERE (classid, objid) = (p.classid, p.objid) AND deptype IN ('e', 'i')));\n"
    "SELECT 'sequences', CASE WHEN follows AND current_setting('restore.kept') <> '' THEN 'not set back'\n"
    "  WHEN follows AND NOT " BACK " THEN 'the copy has its own, which go on as these did at the target'\n"
    "  WHEN follows OR NOT present THEN 'go on as at the target' ELSE 'shared with others, and unchanged' END, identity\n"
    "FROM needed WHERE type = 'sequence' ORDER BY 3;\n"
    "DELETE FROM needed WHERE follows OR present AND NOT own;\n"
    "CREATE TEMP TABLE spaces AS SELECT oid, nspname, nspowner, nspacl, " WORK " || oid AS work,\n"
    "  current_setting('restore.objects')::jsonb ? ('schema ' || quote_ident(nspname)) AS present\n"
    "FROM pg_namespace WHERE oid IN (SELECT space FROM needed);\n"
    "SELECT 'other', 'created too, as they were missing', what FROM (\n"
    "  SELECT format('schema %I', nspname) FROM spaces WHERE NOT present\n"
    "  UNION ALL SELECT type || ' ' || identity FROM needed WHERE NOT own) AS missing (what) ORDER BY 3;\n"
    "SELECT 'first', format('CREATE SCHEMA %I AUTHORIZATION %s', nspname, nspowner::regrole), ''\n"
    "FROM spaces WHERE NOT present;\n"
    "SELECT 'first', format('GRANT %s ON SCHEMA %I TO %s', privilege_type, nspname,\n"
    "  CASE grantee WHEN 0 THEN 'PUBLIC' ELSE grantee::regrole::text END), ''\n"
    "FROM spaces, aclexplode(nspacl) WHERE NOT present;\n"
    "SELECT 'first', format('CREATE EXTENSION IF NOT EXISTS %I SCHEMA %s CASCADE', extname, extnamespace::regnamespace), ''\n"
    "FROM needed JOIN pg_extension ON oid = objid WHERE type = 'extension' ORDER BY oid;\n"
    "SELECT format('CREATE SCHEMA %I', work), format('COMMENT ON SCHEMA %I IS %L', work, nspname) FROM spaces \\gexec\n"
    "SELECT format('ALTER SEQUENCE %s OWNED BY NONE', identity) FROM needed WHERE type = 'sequence' \\gexec\n"
    /* Functions first, as their identities name types. */
    "SELECT format('ALTER %s %s SET SCHEMA %I', type, identity, " WORK " || space) FROM needed\n"
    "WHERE type <> 'extension' ORDER BY classid IN ('pg_class'::regclass, 'pg_type'::regclass) \\gexec\n"
    "CREATE TEMP TABLE keys AS SELECT conrelid::regclass::text AS host, conname AS name,\n"
    "  pg_get_constraintdef(oid) AS rule, convalidated AS valid FROM pg_constraint\n"
    "WHERE contype = 'f' AND conparentid = 0 AND conrelid " IN_FAMILY " AND confrelid NOT " IN_FAMILY ";\n"
    "SELECT 'set', 'keys', coalesce(json_agg(keys ORDER BY name), '[]') FROM keys WHERE " BACK ";\n"
    "SELECT format('ALTER TABLE %s DROP CONSTRAINT %I', host, name) FROM keys \\gexec\n";

/* ---- on the live server ---- */

/* A dump only adds grants, so the loader's default privileges would come on top. They are back before the commit. */
const char pg_script_begin[] =
    "BEGIN;\n"
    "CREATE TEMP TABLE defaults AS SELECT privilege_type, is_grantable,\n"
    "  CASE defaclobjtype WHEN 'r' THEN 'TABLES' ELSE 'SEQUENCES' END AS objects,\n"
    "  CASE grantee WHEN 0 THEN 'PUBLIC' ELSE grantee::regrole::text END AS name\n"
    "FROM pg_default_acl, aclexplode(defaclacl) WHERE pg_get_userbyid(defaclrole) = current_user\n"
    "  AND defaclnamespace = 0 AND defaclobjtype IN ('r', 'S') AND grantee <> defaclrole;\n"
    "SELECT DISTINCT format('ALTER DEFAULT PRIVILEGES REVOKE ALL ON %s FROM %s', objects, name) FROM defaults \\gexec\n";

static const char return_defaults[] =
    "SELECT format('ALTER DEFAULT PRIVILEGES GRANT %s ON %s TO %s %s', privilege_type, objects, name,\n"
    "  CASE WHEN is_grantable THEN 'WITH GRANT OPTION' END) FROM defaults \\gexec\n";

static const char helpers[] =
    "CREATE TEMP TABLE said (topic text, heading text, item text);\n"
    "CREATE TEMP TABLE unchecked (host regclass, name text);\n"
    "CREATE TEMP VIEW spaces AS SELECT oid AS work, quote_ident(obj_description(oid, 'pg_namespace'))::regnamespace AS home\n"
    "FROM pg_namespace WHERE starts_with(nspname, " WORK ") AND nspowner IN (SELECT oid FROM pg_roles WHERE rolsuper);\n"
    "CREATE FUNCTION pg_temp.family(regclass) RETURNS SETOF oid LANGUAGE sql\n"
    "  AS 'SELECT $1::oid UNION SELECT relid FROM pg_partition_tree($1)';\n"
    /* All that has a name in the schema, apart from the table itself. */
    "CREATE FUNCTION pg_temp.parts(regclass) RETURNS TABLE (class oid, id oid, name name, space oid) LANGUAGE sql AS $$\n"
    "  SELECT tableoid, oid, relname, relnamespace FROM pg_class WHERE oid <> $1 AND relkind <> 't' AND oid IN (\n"
    "    SELECT objid FROM pg_depend WHERE classid = 'pg_class'::regclass AND refclassid = classid\n"
    "      AND deptype IN ('a', 'i') AND refobjid IN (SELECT pg_temp.family($1))\n"
    "    UNION SELECT indexrelid FROM pg_index WHERE indrelid IN (SELECT pg_temp.family($1)))\n"
    "  UNION ALL SELECT tableoid, oid, stxname, stxnamespace FROM pg_statistic_ext\n"
    "  WHERE stxrelid IN (SELECT pg_temp.family($1)) $$;\n"
    "CREATE FUNCTION pg_temp.is_taken(text, oid) RETURNS bool LANGUAGE sql AS $$\n"
    "  SELECT EXISTS (SELECT FROM pg_class WHERE relname = $1::name AND relnamespace = $2)\n"
    "    OR EXISTS (SELECT FROM pg_type WHERE typname = $1::name AND typnamespace = $2)\n"
    "    OR EXISTS (SELECT FROM pg_statistic_ext WHERE stxname = $1::name AND stxnamespace = $2) $$;\n"
    "CREATE FUNCTION pg_temp.change(class oid, id oid, action text) RETURNS void LANGUAGE plpgsql AS $$\n"
    "BEGIN\n"
    "  EXECUTE (SELECT format('ALTER %s %s %s', replace(type, ' object', ''), identity, action)\n"
    "    FROM pg_identify_object(class, id, 0));\n"
    "END $$;\n"
    "CREATE FUNCTION pg_temp.rename_part(class oid, id oid, stem text, suffix text, one oid, other oid) RETURNS text\n"
    "LANGUAGE plpgsql AS $$\n"
    "DECLARE ending text := '_' || suffix; number int := 1;\n"
    "BEGIN\n"
    "  LOOP\n"
    "    WHILE octet_length(stem || ending) > 63 LOOP stem := left(stem, -1); END LOOP;\n"
    "    EXIT WHEN NOT pg_temp.is_taken(stem || ending, one) AND NOT pg_temp.is_taken(stem || ending, other);\n"
    "    number := number + 1;\n"
    "    ending := '_' || suffix || number;\n"
    "  END LOOP;\n"
    "  PERFORM pg_temp.change(class, id, format('RENAME TO %I', stem || ending));\n"
    "  RETURN stem || ending;\n"
    "END $$;\n";

/* A check of the rows would keep writers from the parent, so it follows the commit. Before version 18 a partitioned
 * table cannot put it off. */
static const char add_keys[] =
    "CREATE FUNCTION pg_temp.add_keys() RETURNS void LANGUAGE plpgsql AS $$\n"
    "DECLARE k record; at_once bool;\n"
    "BEGIN\n"
    "  FOR k IN SELECT * FROM json_to_recordset(current_setting('restore.keys')::json)\n"
    "      AS (host text, name text, rule text, valid bool) LOOP\n"
    "    at_once := (SELECT relkind = 'p' FROM pg_class WHERE oid = k.host::regclass)\n"
    "      AND current_setting('server_version_num')::int < 180000;\n"
    "    IF at_once AND current_setting('restore.bytes')::numeric > 100e6 THEN\n"
    "      INSERT INTO said VALUES ('keys', 'left out, as the check would hold up writes to the parent',\n"
    "        format('%I %s', k.name, k.rule));\n"
    "      CONTINUE;\n"
    "    END IF;\n"
    "    BEGIN\n"
    "      EXECUTE format('ALTER TABLE %s ADD CONSTRAINT %I %s %s', k.host, k.name, k.rule,\n"
    "        CASE WHEN k.valid AND NOT at_once THEN 'NOT VALID' END);\n"
    "      INSERT INTO unchecked SELECT k.host::regclass, k.name WHERE k.valid AND NOT at_once;\n"
    "      INSERT INTO said VALUES ('keys', 'restored', k.name);\n"
    "    EXCEPTION WHEN syntax_error_or_access_rule_violation OR invalid_schema_name OR foreign_key_violation THEN\n"
    "      INSERT INTO said VALUES ('keys', format('%s is left out, because %s', k.name, SQLERRM), '');\n"
    "    END;\n"
    "  END LOOP;\n"
    "END $$;\n";

/* Returns the statements that point the views to the table that will have the name. */
static const char set_aside[] =
    "CREATE FUNCTION pg_temp.set_aside(fresh regclass) RETURNS text[] LANGUAGE plpgsql AS $$\n"
    "DECLARE present regclass := " ROOT "; each_one record; views text[]; dependants text;\n"
    "BEGIN\n"
    "  EXECUTE format('LOCK TABLE %s', present);\n"
    "  dependants := (" DEPENDANTS ");\n"
    "  IF dependants IS NOT NULL THEN RAISE 'this would stay with the present table: %', dependants; END IF;\n"
    "  FOR each_one IN SELECT DISTINCT v.oid::regclass AS name, array_to_string(reloptions, ', ') AS options\n"
    "      FROM " VIEW_RULES "\n"
    "      JOIN pg_depend ON (classid, objid) = (r.tableoid, r.oid)\n"
    "      WHERE refclassid = 'pg_class'::regclass AND refobjid IN (SELECT pg_temp.family(present)) LOOP\n"
    "    views := views || format('CREATE OR REPLACE VIEW %s %s AS %s', each_one.name,\n"
    "      'WITH (' || each_one.options || ')', pg_get_viewdef(each_one.name));\n"
    "    INSERT INTO said VALUES ('other', 'these views now read the restored table', each_one.name);\n"
    "  END LOOP;\n"
    /* Other systems may know the numbers that were given out after the target. */
    "  PERFORM setval(seqrelid, reached) FROM pg_attribute mine JOIN pg_attribute theirs USING (attname),\n"
    "    pg_sequence, pg_sequence_last_value(pg_get_serial_sequence(theirs.attrelid::regclass::text, attname)::regclass) reached\n"
    "  WHERE mine.attrelid = fresh AND theirs.attrelid = present AND mine.attnum > 0 AND NOT mine.attisdropped\n"
    "    AND seqrelid = pg_get_serial_sequence(mine.attrelid::regclass::text, attname)::regclass\n"
    "    AND seqincrement * (reached::numeric - coalesce(pg_sequence_last_value(seqrelid), seqstart)) >= 0;\n"
    /* They would keep parents from being deleted, or delete the kept rows with them. */
    "  FOR each_one IN SELECT conrelid::regclass AS host, conname FROM pg_constraint WHERE contype = 'f'\n"
    "      AND conparentid = 0 AND conrelid IN (SELECT pg_temp.family(present))\n"
    "      AND confrelid NOT IN (SELECT pg_temp.family(present)) LOOP\n"
    "    EXECUTE format('ALTER TABLE %s DROP CONSTRAINT %I', each_one.host, each_one.conname);\n"
    "    INSERT INTO said VALUES ('keys', 'removed from the kept table', each_one.conname);\n"
    "  END LOOP;\n"
    "  EXECUTE format('ALTER TABLE %s RENAME TO %I', present, current_setting('restore.kept'));\n"
    "  FOR each_one IN SELECT * FROM pg_temp.parts(present) LOOP\n"
    "    PERFORM pg_temp.rename_part(each_one.class, each_one.id, each_one.name, '" TABLE_REPLACED "', each_one.space, 0);\n"
    "  END LOOP;\n"
    "  RETURN views;\n"
    "END $$;\n";

static const char move_home[] =
    "CREATE FUNCTION pg_temp.move_home(fresh regclass) RETURNS void LANGUAGE plpgsql AS $$\n"
    "DECLARE each_one record; views text[]; statement text; renamed text;\n"
    "BEGIN\n"
    "  PERFORM pg_temp.add_keys();\n"
    "  IF current_setting('restore.kept') <> '' THEN views := pg_temp.set_aside(fresh); END IF;\n"
    "  IF NOT " BACK " THEN\n"
    "    EXECUTE format('ALTER TABLE %s RENAME TO %I', fresh, current_setting('restore.name'));\n"
    "  END IF;\n"
    "  FOR each_one IN SELECT * FROM pg_temp.parts(fresh) JOIN spaces ON work = space\n"
    "      WHERE NOT " BACK " OR pg_temp.is_taken(name, home) LOOP\n"
    "    renamed := pg_temp.rename_part(each_one.class, each_one.id, each_one.name, '" TABLE_RESTORED "',\n"
    "      each_one.work, each_one.home);\n"
    "    INSERT INTO said SELECT 'other', 'renamed, as the name is taken', each_one.name || ' to ' || renamed\n"
    "    WHERE " BACK ";\n"
    "  END LOOP;\n"
    /* A table's own sequences move with it. */
    "  FOR each_one IN SELECT classid, objid, home FROM pg_depend JOIN spaces ON work = refobjid\n"
    "      WHERE refclassid = 'pg_namespace'::regclass AND objid NOT IN (\n"
    "        SELECT id FROM pg_temp.parts(fresh) JOIN pg_sequence ON seqrelid = id) LOOP\n"
    "    PERFORM pg_temp.change(each_one.classid, each_one.objid, format('SET SCHEMA %s', each_one.home));\n"
    "  END LOOP;\n"
    "  FOREACH statement IN ARRAY coalesce(views, '{}') LOOP EXECUTE statement; END LOOP;\n"
    "  FOR each_one IN SELECT work::regnamespace FROM spaces LOOP\n"
    "    EXECUTE format('DROP SCHEMA %s RESTRICT', each_one.work);\n"
    "  END LOOP;\n"
    "END $$;\n";

/* All clients queue behind a wait for a lock, so each wait is short. It also ends before a deadlock would end theirs. */
static const char commit[] =
    "DO $$\n"
    "DECLARE fresh regclass := (SELECT format('%s.%I', work::regnamespace, " TABLE ") FROM spaces\n"
    "  WHERE home = quote_ident(" SCHEMA ")::regnamespace);\n"
    "BEGIN\n"
    "  EXECUTE format('ANALYZE %s', fresh);\n"
    "  SET LOCAL lock_timeout = '400ms';\n"
    "  FOR attempt IN 1..45 LOOP\n"
    "    BEGIN\n"
    "      PERFORM pg_temp.move_home(fresh);\n"
    "      RETURN;\n"
    "    EXCEPTION WHEN lock_not_available OR deadlock_detected THEN\n"
    "      PERFORM pg_sleep(1);\n"
    "    END;\n"
    "  END LOOP;\n"
    "  RAISE 'other transactions have held a table for a minute; end them, and run this again';\n"
    "END $$;\n"
    "SELECT * FROM said;\n"
    "SELECT 'stage', 'placing', '';\n"
    "COMMIT;\n"
    "SELECT 'stage', 'placed', '';\n"
    "DELETE FROM said;\n"
    "DO $$\n"
    "DECLARE k record;\n"
    "BEGIN\n"
    "  FOR k IN SELECT * FROM unchecked LOOP\n"
    "    BEGIN\n"
    "      EXECUTE format('ALTER TABLE %s VALIDATE CONSTRAINT %I', k.host, k.name);\n"
    "    EXCEPTION WHEN foreign_key_violation THEN\n"
    "      INSERT INTO said VALUES ('keys', 'NOT VALID, as there are rows whose parent is gone', k.name);\n"
    "    END;\n"
    "  END LOOP;\n"
    "END $$;\n"
    "SELECT * FROM said;\n";

/* clang-format on */

const char *const pg_scripts_place[] = {return_defaults, helpers, add_keys, set_aside,
                                        move_home,       commit,  NULL};
