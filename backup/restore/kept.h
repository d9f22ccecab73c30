/* kept.h - the data directories that restores have replaced on this host, until an operator releases them.
 *
 * They lie in one folder, the shelf: beside the data directory, or inside it where links cannot leave it. Each has a
 * number N, a tree N of links (links.h) and a record N.note. Two trees with the same files must never both be run, so
 * at every moment one of them is the data and the other only names:
 *
 *     kept_link, kept_prove    the data directory is the data
 *     kept_commit              one rename takes the file without which no server starts there: the tree is the data
 *     kept_stage, kept_lend    an undo links the files back; the tree is still the data
 *     kept_give                the data directory is the data again, and the tree is removed
 *
 * For root, who has the swap's lock. The files are handled as the server's user. Every change is also written to
 * the agent's note, for the status. */
#ifndef MHA_BACKUP_RESTORE_KEPT_H
#define MHA_BACKUP_RESTORE_KEPT_H

#include "backup/kind.h"
#include "backup/restore/swap.h"
#include "db/restore_note.h"

#define KEPT_PREFIX "kept:" /* of a target */

enum kept_stage {
    KEPT_VOID, /* being made or removed */
    KEPT_WHOLE,
    KEPT_LENT,  /* the data directory may have some of its files, so the node must not be rebuilt */
    KEPT_GIVEN, /* only the data directory has them; likewise */
};

struct kept {
    uint64_t number; /* 0: a free place on the shelf */
    enum kept_stage stage;
    bool
        pending; /* the restore that replaced it has not finished, so the data directory has nothing of value */
    bool usable;   /* a server has started on it */
    unsigned line; /* it is the end of this line; 0: not known to be */
    uint64_t time_us, bytes;
    char position[RECORD_DETAIL_BYTES];                   /* its server's */
    char server_version[64], detail[RECORD_DETAIL_BYTES]; /* as in a manifest */
};

struct shelf {
    const struct swap *swap;
    char root[BACKUP_PATH_BYTES + 32];
    bool unfinished; /* the agent had a restore's note when the shelf was opened */
    struct kept list[RESTORE_KEPT_MAX];
};

/* Reads it, and clears away what a crash has left. Close it in every case. */
enum error_code shelf_open(const struct swap *swap, struct shelf **out, struct error *err);
void shelf_close(struct shelf *shelf);
/* Whether the data directory has data that the shelf lacks. */
bool shelf_lacks_data(struct shelf *shelf);
/* Whether a server could start there at all. */
bool shelf_has_data_directory(const struct shelf *shelf);
/* Makes the folder, and checks that it can take one more. */
enum error_code shelf_prepare(struct shelf *shelf, struct error *err);

/* NULL: there is none. `name` is a number, with or without KEPT_PREFIX. */
struct kept *shelf_find(struct shelf *shelf, const char *name);
struct kept *shelf_find_line(struct shelf *shelf, const char *line);
struct kept *shelf_find_pending(struct shelf *shelf);
/* The one that is lent or given. */
struct kept *shelf_find_away(struct shelf *shelf);
/* A void one with this number, or with the next that is free. After shelf_prepare. */
struct kept *shelf_add(struct shelf *shelf, uint64_t number);

struct kept_path {
    char text[RESTORE_KEPT_PATH_BYTES];
};

struct kept_path kept_path(const struct shelf *shelf, const struct kept *kept);

/* The server is down for these three. One that is given can be linked again. */
enum error_code kept_link(struct shelf *shelf, struct kept *kept, struct error *err);
enum error_code kept_prove(struct shelf *shelf, struct kept *kept, struct error *err);
enum error_code kept_commit(struct shelf *shelf, struct kept *kept, struct error *err);
/* As restore_build does with a backup: prepares it for a new history beyond `ends`, and fills swap->staged. */
enum error_code kept_stage(struct shelf *shelf, struct kept *kept, const struct position *ends,
                           size_t end_count, struct error *err);
/* Before swap_files, and after it. */
enum error_code kept_lend(struct shelf *shelf, struct kept *kept, struct error *err);
enum error_code kept_give(struct shelf *shelf, struct kept *kept, struct error *err);
/* Makes one that is lent or given whole again, which leaves the data directory unusable. The server is down. */
enum error_code kept_take_back(struct shelf *shelf, struct kept *kept, struct error *err);
enum error_code kept_save(struct shelf *shelf, struct kept *kept, struct error *err);
enum error_code kept_remove(struct shelf *shelf, struct kept *kept, struct error *err);

#endif
