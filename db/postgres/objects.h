/* objects.h - what makes a database too valuable to overwrite: one rule for mhactl join and the agent. */
#ifndef MHA_DB_POSTGRES_OBJECTS_H
#define MHA_DB_POSTGRES_OBJECTS_H

/* Whether a user has created anything in this database; initdb's OIDs are below 16384. Whatever is in a schema
 * depends on it. Of an extension only the tables count, as the rest can be installed again. */
#define PG_HAS_OBJECTS                                                                                \
    "EXISTS (SELECT FROM pg_class WHERE oid >= 16384 AND relkind IN ('r', 'p', 'm', 'S')"             \
    "  AND relnamespace::regnamespace::text <> 'mha4rdb'"                                             \
    " UNION ALL SELECT FROM pg_depend WHERE objid >= 16384 AND refclassid = 'pg_namespace'::regclass" \
    "  AND refobjid::regnamespace::text <> 'mha4rdb' AND classid <> 'pg_extension'::regclass"         \
    "  AND (classid, objid) NOT IN (SELECT classid, objid FROM pg_depend WHERE deptype = 'e')"        \
    " UNION ALL SELECT FROM pg_largeobject_metadata UNION ALL SELECT FROM pg_foreign_server"          \
    " UNION ALL SELECT FROM pg_publication UNION ALL SELECT FROM pg_subscription)"

#endif
