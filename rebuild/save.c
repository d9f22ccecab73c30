#include "rebuild/save.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <fnmatch.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <time.h>
#include <unistd.h>

#include "common/base/file.h"
#include "common/base/io.h"
#include "common/base/log.h"

#define PATH_BYTES SAVE_PATH_BYTES

enum error_code save_file(const char *path, const char *bytes, struct error *err)
{
    return file_replace(path, &(struct file_order){.data = bytes, .size = strlen(bytes), .mode = 0600}, err);
}

/* A second rebuild within the same second has a number behind its name. */
static void name_place(struct rebuild_run *run, struct save_place *place)
{
    char name[160], stamp[32];
    time_t now = time(NULL);
    struct tm utc;

    gmtime_r(&now, &utc);
    strftime(stamp, sizeof stamp, "%Y%m%dT%H%M%SZ", &utc);
    snprintf(name, sizeof name, "%s-%s", stamp, run->settings->group.node);
    for (unsigned number = 2; number < 1000; number++) {
        snprintf(place->dir, sizeof place->dir, "%s/.%s", place->top, name);
        snprintf(place->shown, sizeof place->shown, "%s/%s", place->top, name);
        if (access(place->shown, F_OK) != 0 && access(place->dir, F_OK) != 0)
            return;
        snprintf(name, sizeof name, "%s-%s-%u", stamp, run->settings->group.node, number);
    }
}

static void name_files(struct save_place *place)
{
    snprintf(place->events, sizeof place->events, "%s/transactions.sql", place->dir);
    snprintf(place->readme, sizeof place->readme, "%s/README", place->dir);
}

static enum error_code make_place(struct rebuild_run *run, struct save_place *place, struct error *err)
{
    const char *data_dir = run->settings->data_dir;

    snprintf(place->top, sizeof place->top, "%.400s/" SET_ASIDE_FOLDER, data_dir);
    name_place(run, place);
    name_files(place);
    snprintf(place->log, sizeof place->log, "%.400s/" REBUILD_LOG_FILE, data_dir);
    if (!file_make_folder(place->top, 0700, NULL) || mkdir(place->dir, 0700) != 0)
        return error_set(err, ERR_IO, "%s cannot be created: %s", place->dir, strerror(errno));
    place->events_fd = open(place->events, O_WRONLY | O_CREAT | O_EXCL | O_APPEND | O_CLOEXEC, 0600);
    place->log_fd = open(place->log, O_RDWR | O_CREAT | O_TRUNC | O_APPEND | O_CLOEXEC | O_NOFOLLOW, 0600);
    if (place->events_fd < 0 || place->log_fd < 0)
        return error_set(err, ERR_IO, "%s cannot be written: %s",
                         place->events_fd < 0 ? place->events : place->log, strerror(errno));
    return ERR_OK;
}

static enum error_code write_readme(struct rebuild_run *run, const struct save_place *place,
                                    const struct errant *errant, const struct save_parts *parts,
                                    const char *theirs, struct error *err)
{
    struct text text = {0};
    char what[ERRANT_TEXT_BYTES] = "";
    enum error_code code;

    errant_format(errant, what, sizeof what);
    text_add(&text,
             "The database of node %s (cluster %s) was rebuilt from %s.\n"
             "%s%s%sIt had these %" PRIu64 " errant transactions, which the cluster does not have:\n\n"
             "    %s\n\n"
             "The donor's position at the time: %s\n",
             run->settings->group.node, run->settings->group.cluster, run->order.donor,
             run->order.reason[0] ? "Why: " : "", run->order.reason, run->order.reason[0] ? "\n" : "",
             parts->transactions, what, theirs[0] ? theirs : "nothing");
    if (parts->incomplete[0])
        text_add(&text, "\nThis folder is incomplete: %s. The rest was given up with --discard.\n",
                 parts->incomplete);
    run->kind->explain_errant(&text, parts, errant);
    text_add(&text, "You can remove this folder once it is no longer needed.\n");
    code =
        text.failed ? error_set(err, ERR_NO_MEMORY, "no memory") : save_file(place->readme, text.data, err);
    text_free(&text);
    return code;
}

void save_remove(const char *folder)
{
    file_remove_tree(folder);
    file_sync_folder_of(folder);
}

/* What a rebuild that was cut off had begun to save is still in the server, and is saved now. */
static void remove_unfinished(const struct rebuild_run *run)
{
    char top[PATH_BYTES / 2], path[PATH_BYTES];
    struct dirent *entry;
    DIR *folder;

    snprintf(top, sizeof top, "%.400s/" SET_ASIDE_FOLDER, run->settings->data_dir);
    folder = opendir(top);
    while (folder && (entry = readdir(folder))) {
        if (fnmatch(".[0-9]*T[0-9]*Z-*", entry->d_name, 0) != 0)
            continue;
        snprintf(path, sizeof path, "%s/%s", top, entry->d_name);
        log_notice("removing %s: the rebuild that began it was interrupted, so it will be saved again", path);
        save_remove(path);
    }
    if (folder)
        closedir(folder);
}

enum error_code save_errant(struct rebuild_run *run, struct query *own, const struct errant *errant,
                            const char *theirs, char folder[SAVE_PATH_BYTES], struct error *err)
{
    struct save_place place = {.events_fd = -1, .log_fd = -1};
    struct save_parts parts = {0};
    uint64_t found = 0;
    struct rebuild_line saved = {.verb = REBUILD_SAVED, .path = place.shown};
    enum error_code code = run->kind->find_errant(run, own, errant, &parts, err);
    bool made = false;

    if (code == ERR_OK && parts.nothing) {
        free(parts.list);
        return ERR_OK;
    }
    if (code == ERR_OK) {
        remove_unfinished(run);
        code = make_place(run, &place, err);
        made = place.events_fd >= 0;
    }
    if (code == ERR_OK)
        code = run->kind->write_errant(run, &parts, &place, errant, &found, err);
    if (code == ERR_OK && found < parts.transactions)
        code = error_set(err, ERR_IO,
                         "cannot save this node's errant transactions: %" PRIu64 " transactions of %" PRIu64
                         " were read from its binary log",
                         found, parts.transactions);
    if (code == ERR_OK && fsync(place.events_fd) != 0)
        code = error_set(err, ERR_IO, "%s cannot be synced: %s", place.events, strerror(errno));
    if (code == ERR_OK)
        code = write_readme(run, &place, errant, &parts, theirs, err);
    if (code == ERR_OK && !file_rename(place.dir, place.shown))
        code = error_set(err, ERR_IO, "%s cannot be created: %s", place.shown, strerror(errno));
    if (code == ERR_OK) {
        file_sync_folder_of(place.top);
        snprintf(folder, SAVE_PATH_BYTES, "%s", place.shown);
        saved.transactions = parts.transactions;
        rebuild_run_report(&saved);
    } else if (made) {
        file_remove_tree(place.dir);
    }
    io_close(&place.events_fd);
    io_close(&place.log_fd);
    free(parts.list);
    return code;
}
