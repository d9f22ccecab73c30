/* no_database.h - how each program begins its refusal of what needs a database. */
#ifndef MHA_STATUS_NO_DATABASE_H
#define MHA_STATUS_NO_DATABASE_H

#define NO_DATABASE "this cluster has no database, only the job queue"

#endif
