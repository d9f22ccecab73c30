/* table_job.h - what each kind of server does in a restore of one table or database (table.h), and what it is given.
 *
 * What gets its own name again is *back*, with its foreign keys and triggers. Under any other name it is a *copy*, which
 * must not act on the live data. Either is loaded out of sight, and gets its name in one step. */
#ifndef MHA_BACKUP_RESTORE_TABLE_JOB_H
#define MHA_BACKUP_RESTORE_TABLE_JOB_H

#include "backup/base/command.h"
#include "backup/kind.h"
#include "backup/restore/table_name.h"

/* For both servers' regular expressions: table_job.work_name, and MySQL's number of the table. */
#define TABLE_WORK_PATTERN "^" TABLE_WORK_PREFIX "[0-9a-f]{13}(_[0-9]+)?$"
#define TABLE_RESTORED "restored"
#define TABLE_REPLACED "replaced"
#define TABLE_ROOM_FACTOR 2 /* the rows, and their log */

enum table_stage {
    TABLE_UNTOUCHED, /* nothing has its final name */
    TABLE_PLACING,   /* the step that gives it may have been taken */
    TABLE_PLACED,
};

/* Shared between processes, so that it is known however they end. */
struct table_outcome {
    enum table_stage stage;
    struct table_name from, to;
    struct table_name
        present; /* what the wish means on the live server, if that takes a search and finds one */
    char kept[TABLE_NAME_BYTES]; /* the new name of the table that is replaced; "": none is */
    bool was_taken;              /* the name that was asked for */
    uint64_t bytes;
    char unfinished[TABLE_SHOWN_BYTES]; /* what table_kind.tidy would remove, for people; "": nothing */
    char stays[TABLE_SHOWN_BYTES];      /* what it would not */
};

enum table_topic { TOPIC_KEYS, TOPIC_TRIGGERS, TOPIC_SEQUENCES, TOPIC_GRANTS, TOPIC_OTHER, TOPIC_COUNT };

struct table_job {
    const struct command *command;
    const struct table_naming *naming;
    struct table_wish wish;
    struct restore_order order; /* of the work directory */
    struct command_user server_user;
    char datadir[BACKUP_PATH_BYTES]; /* the live server's */
    char work_name[40];              /* random, so that nothing in the data can have it */
    struct table_outcome *outcome;
    struct name_list notes[TOPIC_COUNT]; /* pairs of a heading and an item */
};

struct table_kind {
    struct table_naming naming;
    bool
        as_server; /* the administrator is the server's user, so the functions run in a process of that user's */
    /* Before the long restore: the programs, the login, and whatever forbids the wish. It changes nothing. */
    enum error_code (*check)(struct table_job *job, struct error *err);
    /* Starts a server on the work directory, loads the live one from it, and leaves no process. */
    enum error_code (*bring)(struct table_job *job, struct error *err);
    /* Drops what this run or an earlier one has left in the live server under TABLE_WORK_PATTERN. */
    enum error_code (*tidy)(struct table_job *job, struct error *err);
};

/* Fills the outcome's names from its `from`. `taken`: those of the live databases, or of the table's neighbours. */
void table_choose_names(struct table_job *job, const struct name_list *taken);
bool table_is_back(const struct table_job *job);
/* Notes the size. ERR_REFUSED: the live server's disk could not take it with its log. */
enum error_code table_check_room(struct table_job *job, uint64_t bytes, struct error *err);
/* ERR_REFUSED, for --replace. `dependants` is for people. */
enum error_code table_refuse_replacing(const struct table_job *job, const struct table_name *name,
                                       const char *dependants, struct error *err);

/* Items with the same heading are printed on one line. `item` may be "". */
void table_note(struct table_job *job, enum table_topic topic, const char *heading, const char *item);
/* Prints the outcome and the notes, and frees those. */
void table_report(struct table_job *job);

#endif
