/* The receive scripts take the locked data directory as their standard input, and one of these as --restored:
 *
 *   clear         removes what is staged, and checks the server's layout
 *   share         Galera: whether, by the option files, a state transfer spares files that have other links
 *   check         whether what is staged fits; the server may be running
 *   down          whether the server is down
 *   replica, new  replaces the stopped server's files; `new` also gives up the server's identity */
#include "backup/restore/swap.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/file.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <unistd.h>

#include "backup/base/task.h"
#include "backup/base/tool.h"
#include "backup/restore/restore.h"
#include "backup/restore/unpack.h"
#include "common/base/clock.h"
#include "common/base/data_dir.h"
#include "common/base/foreign.h"
#include "common/base/io.h"
#include "db/server_commands.h"

#define SCRIPT_OPTIONS 5
#define POLL_US 20000u
#define LOCK_US 20000000u

struct path {
    char text[PATH_MAX];
};

static const struct field place_fields[] = {FIELD_OF_CHARS(struct local_places, datadir),
                                            FIELD_OF_CHARS(struct local_places, binlog_base),
                                            FIELD_OF_CHARS(struct local_places, binlog_index),
                                            FIELD_OF_CHARS(struct local_places, relay_index), FIELD_END};

static struct path agent_file(const struct swap *swap, const char *name)
{
    struct path path;

    snprintf(path.text, sizeof path.text, "%s/%s", swap->command->settings.data_dir, name);
    return path;
}

/* It belongs to the folder's owner, the agent. */
enum error_code swap_write_note(const struct swap *swap, const char *name, const char *text,
                                struct error *err)
{
    struct path path = agent_file(swap, name);
    struct command_user agent = command_service_user(swap->command);
    const struct file_order order = {.data = text,
                                     .size = strlen(text),
                                     .mode = 0600,
                                     .owner = &(struct file_owner){agent.uid, agent.gid}};
    struct foreign_place place;
    enum error_code code;

    TRY(foreign_enter(path.text, 0, false, &place, err));
    code = foreign_replace(&place, &order, err);
    foreign_leave(&place);
    return code;
}

bool swap_has_note(const struct swap *swap, const char *name)
{
    return access(agent_file(swap, name).text, F_OK) == 0;
}

enum error_code swap_remove_note(const struct swap *swap, const char *name, struct error *err)
{
    return foreign_remove(agent_file(swap, name).text, 0, err);
}

/* flock(2) has no descriptor to wait on. */
static enum error_code take_lock(const char *path, uid_t named_by, int flags, const char *holder, int *fd,
                                 struct error *err)
{
    uint64_t until_us = clock_now_us() + LOCK_US;
    enum error_code code = ERR_OK;

    TRY(foreign_open(path, named_by, O_RDONLY | flags, fd, err));
    while (code == ERR_OK && flock(*fd, LOCK_EX | LOCK_NB) != 0) {
        if (errno != EWOULDBLOCK)
            code = error_set(err, ERR_IO, "%s cannot be locked: %s", path, strerror(errno));
        else if (clock_now_us() >= until_us)
            code = error_set(err, ERR_BUSY, "%s is locked by %s; see mhactl status", path, holder);
        else
            code = task_pause(POLL_US, err);
    }
    if (code != ERR_OK)
        io_close(fd);
    return code;
}

/* The server, or the agent's note, has named the folder, and the server's user gets the descriptor. */
static enum error_code lock_datadir(const struct swap *swap, const char *holder, int *fd, struct error *err)
{
    struct command_user server = {0};

    TRY(restore_find_server_user(swap->command, &server, err));
    return take_lock(swap->places.datadir, server.uid, O_DIRECTORY, holder, fd, err);
}

/* ---- the script ---- */

/* Beside this program, or where the packages put it. */
static struct path find_script(const char *name)
{
    static const char *const folders[] = {"", "/../libexec/mha4rdb"};
    struct path path;

    for (unsigned i = 0; i < 2 && realpath("/proc/self/exe", path.text); i++) {
        *strrchr(path.text, '/') = '\0';
        text_append(path.text, sizeof path.text, "%s/%s", folders[i], name);
        if (access(path.text, X_OK) == 0)
            return path;
    }
    snprintf(path.text, sizeof path.text, "/usr/libexec/mha4rdb/%s", name);
    return path;
}

static enum error_code run_tool_in_root(void *order, struct error *err)
{
    if (chdir("/") != 0) /* this user may be unable to read root's directory */
        return error_set(err, ERR_IO, "cannot change to /: %s", strerror(errno));
    return tool_run(order, TASK_FOR_EVER, err);
}

static enum error_code run_script(const struct swap *swap, const char *step, struct error *err)
{
    const struct local_kind *kind = swap->command->kind->local;
    const char *const options[SCRIPT_OPTIONS][2] = {{"restored", step},
                                                    {"datadir", swap->places.datadir},
                                                    {"log-base", swap->places.binlog_base},
                                                    {"log-index", swap->places.binlog_index},
                                                    {"log-index", swap->places.relay_index}};
    struct path script = find_script(kind->script);
    char words[SCRIPT_OPTIONS][BACKUP_PATH_BYTES + 16];
    const char *argv[SCRIPT_OPTIONS + 3] = {script.text};
    struct run_order order = {.argv = argv, .in = swap->lock, .out = open("/dev/null", O_WRONLY | O_CLOEXEC)};
    unsigned count = 1;
    enum error_code code;

    for (unsigned i = 0; i < SCRIPT_OPTIONS; i++) {
        snprintf(words[i], sizeof words[i], "--%s=%s", options[i][0], options[i][1]);
        if (options[i][1][0])
            argv[count++] = words[i];
    }
    argv[count] = kind->option;
    code = restore_as_server(swap->command, run_tool_in_root, &order, err);
    io_close(&order.out);
    return code;
}

/* ---- where the files are ---- */

struct question {
    const struct command *command;
    struct local_places *answer; /* shared with the child that asks */
};

static enum error_code ask_in_child(void *context, struct error *err)
{
    const struct question *question = context;

    return question->command->kind->local->ask(&question->command->settings.database, question->answer, err);
}

/* Without a password, the server recognises the agent's account by its system user. */
static enum error_code ask_server(const struct command *command, struct local_places *out, struct error *err)
{
    struct question question = {.command = command};
    enum error_code code;

    if (command->settings.database.password_file[0])
        return command->kind->local->ask(&command->settings.database, out, err);
    question.answer = mmap(NULL, sizeof *out, PROT_READ | PROT_WRITE, MAP_SHARED | MAP_ANONYMOUS, -1, 0);
    if (question.answer == MAP_FAILED)
        return error_set(err, ERR_NO_MEMORY, "out of memory");
    code = command_work_as(command_service_user(command), ask_in_child, &question, err);
    *out = *question.answer;
    munmap(question.answer, sizeof *out);
    return code;
}

static void recall_places(struct swap *swap)
{
    struct text text = {0};
    struct words words = {0};

    if (foreign_read(agent_file(swap, RESTORE_PLACES_FILE).text, 0, &text, NULL) == ERR_OK &&
        words_read(&words, text.data))
        fields_read(&words, "", place_fields, &swap->places);
    words_free(&words);
    text_free(&text);
}

static enum error_code note_places(const struct swap *swap, struct error *err)
{
    struct text text = {0};
    enum error_code code;

    fields_write(&text, "", place_fields, &swap->places);
    code = text.failed ? error_set(err, ERR_NO_MEMORY, "no memory")
                       : swap_write_note(swap, RESTORE_PLACES_FILE, text.data, err);
    text_free(&text);
    return code;
}

static enum error_code resolve_datadir(const char *path, char out[BACKUP_PATH_BYTES], struct error *err)
{
    char real[PATH_MAX];

    if (!realpath(path, real))
        return error_set(err, ERR_REFUSED, "the data directory %s: %s", path, strerror(errno));
    if (strlen(real) >= BACKUP_PATH_BYTES)
        return error_set(err, ERR_REFUSED, "the path of the data directory is too long: %s", real);
    strcpy(out, real);
    return ERR_OK;
}

static enum error_code find_places(struct swap *swap, struct error *err)
{
    const struct command *command = swap->command;
    char named[BACKUP_PATH_BYTES] = "", *datadir = swap->places.datadir;

    if (command->options.datadir)
        TRY(resolve_datadir(command->options.datadir, named, err));
    if (!command->settings.member) {
        error_set(err, ERR_REFUSED, "this host is not a member of a cluster");
    } else if (ask_server(command, &swap->places, err) == ERR_OK) {
        TRY(resolve_datadir(datadir, datadir, err));
        if (named[0] && strcmp(named, datadir) != 0)
            return error_set(err, ERR_REFUSED, "the server runs in %s, not in %s; leave out --datadir",
                             datadir, named);
        return note_places(swap, err);
    } else if (swap->was_unfinished || command->kind->local->has_launcher) {
        recall_places(swap);
    }
    if (named[0] && strcmp(named, datadir) != 0) {
        swap->places = (struct local_places){0};
        strcpy(datadir, named);
    }
    if (datadir[0])
        return ERR_OK;
    return error_prefix(
        err, "the server cannot be asked for its data directory, so name that with --datadir DIRECTORY");
}

static bool has_launcher(const struct swap *swap)
{
    return swap->command->kind->local->has_launcher && swap->command->settings.member;
}

static enum error_code take_turn(struct swap *swap, struct error *err)
{
    struct path turn = agent_file(swap, RESTORE_TURN_FILE);

    if (!has_launcher(swap))
        return lock_datadir(swap, "another restore or a rebuild", &swap->lock, err);
    if (foreign_check(turn.text, 0, NULL) == ERR_REFUSED) /* earlier releases made it root's */
        TRY(foreign_remove(turn.text, 0, err));
    return take_lock(turn.text, 0, O_CREAT, "another restore", &swap->lock, err);
}

/* A copy that was being unpacked stays for the next attempt. */
static enum error_code clear_staged(const struct swap *swap, struct error *err)
{
    struct stat facts;

    return lstat(SPRINTF("%s/" UNPACK_NOTE, swap->staged), &facts) == 0 ? ERR_OK
                                                                        : run_script(swap, "clear", err);
}

enum error_code swap_open(const struct command *command, struct swap *swap, struct error *err)
{
    *swap = (struct swap){.command = command, .lock = -1};
    if (geteuid() != 0)
        return error_set(err, ERR_REFUSED, "this replaces the server's files: run it as root");
    if (command->settings.member) /* root runs its database.start and database.stop */
        TRY(backup_settings_check_owner(command->settings.agent_path, err));
    swap->was_unfinished = command->settings.member && swap_has_note(swap, REBUILD_CHILD_MARKER);
    TRY(find_places(swap, err));
    TRY(take_turn(swap, err));
    snprintf(swap->staged, sizeof swap->staged, "%s/.mha4rdb-new", swap->places.datadir);
    return clear_staged(swap, err);
}

/* The server may be down, and its next start goes by its option files. */
enum error_code swap_check_sharing(const struct swap *swap, struct error *err)
{
    if (swap->places.copy_wipes)
        return error_set(
            err, ERR_REFUSED,
            "this server's state transfers write into existing files, which the kept data shares for a "
            "while; set wsrep_sst_method = mariabackup");
    return has_launcher(swap) ? run_script(swap, "share", err) : ERR_OK;
}

enum error_code swap_check(const struct swap *swap, struct error *err)
{
    return run_script(swap, "check", err);
}

static enum error_code keep_state(struct swap *swap, struct error *err)
{
    const char *name = swap->command->kind->local->state_file;
    struct command_user server = {0};

    text_free(&swap->state);
    if (!name || swap->places.binlog_base[0] || access(SPRINTF("%s/%s", swap->staged, name), F_OK) != 0)
        return ERR_OK;
    TRY(restore_find_server_user(swap->command, &server, err));
    return foreign_read(SPRINTF("%s/%s", swap->staged, name), server.uid, &swap->state, err);
}

enum error_code swap_files(struct swap *swap, bool as_replica, struct error *err)
{
    enum error_code code;
    int datadir = -1;

    task_phase("replacing the server's files", 0);
    TRY(keep_state(swap, err));
    if (has_launcher(swap))
        TRY(lock_datadir(swap, "mha4rdb-galera", &datadir, err));
    code = run_script(swap, as_replica ? "replica" : "new", err);
    io_close(&datadir);
    if (code != ERR_OK)
        return code;
    if (swap->command->settings.member) /* the worker's note of the old data's epoch record */
        foreign_remove(agent_file(swap, WORKER_LOCK_FILE WORKER_EPOCH_SUFFIX).text, 0, NULL);
    return ERR_OK;
}

void swap_close(struct swap *swap)
{
    struct error ignored;

    text_free(&swap->state);
    if (swap->lock < 0)
        return;
    task_clean_up();
    clear_staged(swap, &ignored);
    io_close(&swap->lock);
}

/* ---- a member's server ---- */

static enum error_code wait_in_task(void *context, int fd, uint64_t until_us, struct error *err)
{
    (void)context;
    return task_wait(fd, POLLIN, until_us, err);
}

static enum error_code stop_server(const struct db_settings *settings, uint64_t patience_us,
                                   struct error *err)
{
    const struct server_commands commands = {settings, wait_in_task, NULL};
    struct server_process process;
    enum error_code code;
    pid_t pid = 0;

    server_process_init(&process);
    server_process_locate(settings->socket, &pid);
    if (!server_process_attach(&process, pid)) /* it may be starting; the script checks that it is down */
        return server_commands_run(&commands, settings->stop, err) == ERR_BUSY ? ERR_BUSY : ERR_OK;
    code = server_commands_stop(&commands, &process, patience_us, err);
    server_process_detach(&process);
    return code;
}

enum error_code swap_stop(struct swap *swap, bool cleanly, struct error *err)
{
    const struct backup_settings *settings = &swap->command->settings;
    int worker;

    task_phase("stopping the server", 0);
    TRY(swap_write_note(swap, REBUILD_CHILD_MARKER,
                        "A restore began to replace this node's database and did not finish.\n"
                        "The agent does not use the data. Run the restore again, or rebuild this node.\n",
                        err));
    TRY(take_lock(agent_file(swap, WORKER_LOCK_FILE).text, 0, 0, "the agent's worker or a rebuild", &worker,
                  err));
    io_close(&worker);
    TRY(stop_server(&settings->database,
                    cleanly ? (uint64_t)settings->rebuild.timeout_s * 1000000u : SERVER_END_US, err));
    return run_script(swap, "down", err);
}

static enum error_code settle_state(void *context, struct error *err)
{
    const struct swap *swap = context;

    return swap->command->kind->local->settle(&swap->command->settings.database, swap->state.data, err);
}

enum error_code swap_start(struct swap *swap, struct error *err)
{
    const struct backup_settings *settings = &swap->command->settings;
    uint64_t until_us = clock_now_us() + (uint64_t)settings->rebuild.timeout_s * 1000000u;
    const struct server_commands commands = {&settings->database, wait_in_task, NULL};
    struct local_places now = {0};
    struct error why;
    enum error_code code;

    task_phase("starting the server", 0);
    if (server_commands_run(&commands, settings->database.start, &why) == ERR_IO)
        return error_set(err, ERR_IO, "the server does not come up: `%s` %s", settings->database.start,
                         why.text);
    code = task_check(err);
    while (code == ERR_OK && (code = ask_server(swap->command, &now, err)) == ERR_IO &&
           clock_now_us() < until_us)
        code = task_pause(POLL_US, err);
    if (code == ERR_REFUSED)
        return error_prefix(err, "the server has the accounts of the backup, and refuses the agent");
    if (code == ERR_OK)
        code = resolve_datadir(now.datadir, now.datadir, err);
    if (code != ERR_OK)
        return error_prefix(err, "the server does not come up");
    if (strcmp(now.datadir, swap->places.datadir) != 0)
        return error_set(err, ERR_REFUSED, "the server runs in %s, not in %s", now.datadir,
                         swap->places.datadir);
    if (!swap->state.data)
        return ERR_OK;
    return settings->database.password_file[0]
               ? settle_state(swap, err)
               : command_work_as(command_service_user(swap->command), settle_state, swap, err);
}

enum error_code swap_release(const struct swap *swap, struct error *err)
{
    return swap_remove_note(swap, REBUILD_CHILD_MARKER, err);
}
