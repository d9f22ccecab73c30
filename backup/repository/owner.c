/* Who owns a repository, and who writes to it. One listing tells both. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

#include "backup/repository/trust.h"
#include "common/base/clock.h"
#include "common/base/quote.h"

#define OWNER_FOLDER "owner"
#define LOST_IDENTITY "lost"
#define SUPERSEDED_US (3 * DAY_US) /* by then a file has been renewed twice */

/* ---- reading ---- */

struct listing {
    struct path record;  /* the last; "": there is none */
    struct text *names;  /* gets those of all records, each with its NUL; may be NULL */
    uint64_t renewed_us; /* of the latest renewal that is not in the future */
    struct claims claims;
    struct line_name line; /* without a record: the last owner's last; number 0: there is none */
};

static int by_seniority(const struct claim *a, const struct claim *b)
{
    return COMPARE(a->owner, b->owner) ?: COMPARE(a->epoch, b->epoch);
}

static void add_claim(struct claims *claims, const struct claim *claim)
{
    struct claim *oldest = claims->items;

    for (struct claim *known = claims->items; known < claims->items + claims->count; known++) {
        if (!by_seniority(known, claim) && known->promoted_us == claim->promoted_us &&
            known->refused == claim->refused) {
            known->time_us = MAX(known->time_us, claim->time_us);
            return;
        }
        oldest = by_seniority(known, oldest) < 0 ? known : oldest;
    }
    if (claims->count < CLAIMS_MAX)
        claims->items[claims->count++] = *claim;
    else if (by_seniority(oldest, claim) < 0)
        *oldest = *claim;
}

/* Of two owners at the same moment, which have the same number, all hosts take the same one. */
static void see_owner(void *context, const char *name, uint64_t bytes)
{
    struct listing *listing = context;
    struct claim claim;
    uint64_t time_us;

    (void)bytes;
    if (name_parse_claim(name, &claim))
        add_claim(&listing->claims, &claim);
    if (!name_parse_owner(name, &time_us))
        return;
    if (listing->names)
        text_add_bytes(listing->names, name, strlen(name) + 1);
    if (strcmp(name, listing->record.text) > 0)
        listing->record = path_format("%s", name);
    if (time_us <= clock_wall_us() + DAY_US)
        listing->renewed_us = MAX(listing->renewed_us, time_us);
}

static void see_line(void *context, const char *name, uint64_t bytes)
{
    struct line_name *last = context, line;

    (void)bytes;
    if (name_parse_line(name, &line) &&
        (COMPARE(line.owner, last->owner) ?: COMPARE(line.number, last->number)) > 0)
        *last = line;
}

static enum error_code find_owner(const struct storage *storage, struct text *names, struct listing *out,
                                  struct error *err)
{
    *out = (struct listing){.names = names};
    TRY(storage_list(storage, OWNER_FOLDER, 1, see_owner, out, err));
    return out->record.text[0] ? ERR_OK : storage_list(storage, "", 1, see_line, &out->line, err);
}

struct clusters {
    const struct backup_settings *settings;
    char names[256];
    unsigned count;
    bool inside; /* the folder is itself a cluster's */
    struct error unreadable;
};

static void see_cluster(void *context, const char *name, uint64_t bytes)
{
    struct clusters *clusters = context;
    struct storage storage = storage_of(clusters->settings, name);
    struct listing listing;
    struct error error;

    (void)bytes;
    clusters->inside |= strcmp(name, OWNER_FOLDER "/") == 0 || name_parse_line(name, &listing.line);
    if (!path_is_folder(name) || strlen(name) > DB_NODE_BYTES || *name == '.' ||
        strcmp(name, "lost+found/") == 0 || clusters->unreadable.code)
        return;
    if (find_owner(&storage, NULL, &listing, &error))
        clusters->unreadable = error;
    else if (listing.record.text[0] || listing.line.number)
        text_append(clusters->names, sizeof clusters->names, "%s%.*s", clusters->count++ ? ", " : "",
                    (int)strlen(name) - 1, name);
}

enum error_code repository_find_cluster(struct backup_settings *settings, struct error *err)
{
    struct storage storage = storage_of(settings, "");
    struct clusters clusters = {.settings = settings};

    if (settings->cluster[0])
        return ERR_OK;
    TRY(storage_list(&storage, "", 1, see_cluster, &clusters, err));
    if (clusters.unreadable.code)
        return error_set(err, clusters.unreadable.code, "%s; name the cluster with --cluster",
                         clusters.unreadable.text);
    if (clusters.count > 1)
        return error_set(err, ERR_REFUSED,
                         "%s holds the backups of several clusters (%s); choose one with --cluster",
                         settings->repository, clusters.names);
    if (clusters.count == 0)
        return error_set(err, ERR_REFUSED,
                         clusters.inside ? "%s is the folder of one cluster; name the folder above it"
                                         : "there are no backups in %s",
                         settings->repository);
    snprintf(settings->cluster, sizeof settings->cluster, "%s", clusters.names);
    return ERR_OK;
}

struct record {
    struct path file; /* "": none */
    struct repository_owner owner;
    enum signature signature;
};

static enum error_code read_record(struct repository *repository, struct record *record, struct error *err)
{
    struct path path = path_join(OWNER_FOLDER, record->file.text);
    char public_key[KEY_BYTES], *text;
    enum error_code code = storage_get_text(&repository->storage, path.text, &text, err);

    record->signature = code ? SIGNATURE_MISSING : signature_take(&repository->signer, path.text, text);
    if (code == ERR_OK)
        code = repository_blame(repository, path.text,
                                codec_parse_owner(text, &record->owner, public_key, err), err);
    free(text);
    if (code != ERR_OK)
        return code;
    if (strcmp(public_key, repository->key.public) != 0)
        return error_set(err, ERR_REFUSED, "%s is the wrong key for %s; the right one has the public key %s",
                         repository->storage.settings->key_file, repository->storage.root.text, public_key);
    record->owner.signed_only &= record->signature == SIGNATURE_GOOD;
    return repository_blame(repository, path.text, trust_check_signature(record->signature, err), err);
}

/* "": there is none. */
static struct path name_before(const struct text *names, const char *later)
{
    const char *found = "";

    for (size_t at = 0; at < names->size; at += strlen(names->data + at) + 1)
        if (strcmp(names->data + at, later) < 0 && strcmp(names->data + at, found) > 0)
            found = names->data + at;
    return path_format("%s", found);
}

/* The last record counts, or the last signed one if any says so: an added record must not hide that. */
static enum error_code load_owner(struct repository *repository, const struct listing *listing,
                                  struct error *err)
{
    struct record record = {.file = listing->record}, last = {0}, ours = {0}, *chosen;
    struct error of_last = {0};

    if (listing->names->failed)
        return error_set(err, ERR_NO_MEMORY, "out of memory");
    for (bool is_last = true; record.file.text[0] && !(ours.file.text[0] && repository->signed_only);
         is_last = false, record.file = name_before(listing->names, record.file.text)) {
        enum error_code code = read_record(repository, &record, err);
        bool good = record.signature == SIGNATURE_GOOD;

        if (code != ERR_OK && (good || (code != ERR_CORRUPT && code != ERR_REFUSED && code != ERR_NEWER)))
            return code;
        if (is_last && code != ERR_OK)
            of_last = *err;
        else if (is_last)
            last = record;
        if (good && !ours.file.text[0])
            ours = record;
        repository->signed_only |= good && record.owner.signed_only;
    }
    chosen = repository->signed_only && (ours.file.text[0] || !repository->storage.settings->allows_unsigned)
                 ? &ours
                 : &last;
    repository->owner_file = chosen->file;
    if (!chosen->file.text[0])
        return of_last.code ? error_set(err, of_last.code, "%s", of_last.text) : ERR_OK;
    repository->key.proven = true;
    repository->owner = chosen->owner;
    repository->owner_number = (unsigned)strtoul(chosen->file.text, NULL, 10);
    return ERR_OK;
}

/* The search for any piece that can be read. */
struct witness {
    struct repository *repository;
    struct line_name line;
    struct piece_head head;
    bool found;
    struct error error;
};

static void try_piece(void *context, const char *name, uint64_t bytes)
{
    struct witness *witness = context;
    struct piece_name piece;

    (void)bytes;
    if (witness->found || witness->error.code || !name_parse_piece(name, &piece))
        return;
    witness->found =
        !repository_read_head(witness->repository, witness->line, &piece, &witness->head, &witness->error);
    if (witness->error.code == ERR_CORRUPT)
        witness->error.code = ERR_OK;
}

static void try_line(void *context, const char *name, uint64_t bytes)
{
    struct witness *witness = context;
    struct error error;

    (void)bytes;
    if (!witness->found && !witness->error.code && name_parse_line(name, &witness->line) &&
        storage_list(&witness->repository->storage, path_in_line(witness->line, "log").text, 2, try_piece,
                     witness, &error))
        witness->error = error;
}

static const char *kind_of(const struct piece_head *head)
{
    if (head->to.kind != POSITION_GTID_LIST)
        return head->to.kind == POSITION_TIMELINE ? "postgresql" : "mysql";
    return strstr(head->detail, "stamp=") ? "galera" : "mariadb";
}

/* A piece tells all that the record did, except the identity. Without a piece nothing could be restored. */
static enum error_code infer_owner(struct repository *repository, unsigned number, struct error *err)
{
    struct witness witness = {.repository = repository};

    repository->owner_file.text[0] = '\0';
    if (repository->owner_number == number && repository_owner_is_lost(&repository->owner))
        return ERR_OK;
    repository->owner = (struct repository_owner){0};
    TRY(storage_list(&repository->storage, "", 1, try_line, &witness, err));
    if (witness.error.code == ERR_REFUSED)
        return error_set(err, ERR_REFUSED, "%s is the wrong key for %s",
                         repository->storage.settings->key_file, repository->storage.root.text);
    if (witness.error.code)
        return error_set(err, witness.error.code, "%s", witness.error.text);
    if (witness.found) {
        repository->key.proven = true;
        repository->owner_number = number;
        strcpy(repository->owner.identity, LOST_IDENTITY);
        strcpy(repository->owner.kind, kind_of(&witness.head));
    }
    return ERR_OK;
}

/* *found: there are records or lines. */
static enum error_code choose_owner(struct repository *repository, struct listing *listing, bool *found,
                                    struct error *err)
{
    bool has_records = listing->record.text[0];

    if (has_records && strcmp(listing->record.text, repository->owner_file.text) != 0)
        TRY(load_owner(repository, listing, err));
    repository->owner_read = true;
    repository->owner_unsigned = has_records && !repository->owner_file.text[0];
    if (repository->owner_unsigned)
        TRY(storage_list(&repository->storage, "", 1, see_line, &listing->line, err));
    *found = listing->line.number || (has_records && !repository->owner_unsigned);
    return listing->line.number ? infer_owner(repository, listing->line.owner, err) : ERR_OK;
}

enum error_code repository_read_owner(struct repository *repository, struct repository_owner *out,
                                      struct error *err)
{
    struct listing listing;
    struct text names = {0};
    enum error_code code = find_owner(&repository->storage, &names, &listing, err);
    bool found = false;

    *out = (struct repository_owner){0};
    if (code == ERR_OK)
        code = choose_owner(repository, &listing, &found, err);
    text_free(&names);
    if (code != ERR_OK || !found)
        return code;
    if (!name_parse_owner(repository->owner_file.text, &repository->renewed_us))
        repository->renewed_us = 0;
    repository->renewed_us = MIN(repository->renewed_us, listing.renewed_us);
    repository->claims.count = 0;
    for (unsigned i = 0; i < listing.claims.count; i++)
        if (listing.claims.items[i].owner == repository->owner_number)
            add_claim(&repository->claims, &listing.claims.items[i]);
    *out = repository->owner;
    return ERR_OK;
}

bool repository_owner_is_lost(const struct repository_owner *owner)
{
    return strcmp(owner->identity, LOST_IDENTITY) == 0;
}

bool repository_owner_is_unsigned(const struct repository *repository)
{
    return repository->owner_unsigned;
}

enum error_code repository_check_present(struct repository *repository, struct error *err)
{
    struct repository_owner owner;

    TRY(repository_read_owner(repository, &owner, err));
    if (owner.identity[0])
        return ERR_OK;
    if (repository->owner_unsigned)
        return error_set(
            err, ERR_REFUSED,
            "%s holds only unsigned backups, but those of this key are signed, so they may be forged; "
            "if you know where they come from, restore with --allow-unsigned",
            repository->storage.root.text);
    return error_set(err, ERR_REFUSED, "there is no repository in %s%s", repository->storage.root.text,
                     repository->storage.kind == &storage_directory
                         ? "; if it is on a share, check that the share is mounted"
                         : "");
}

bool repository_is_ours(const struct repository *repository)
{
    return repository->owner_number &&
           (strcmp(repository->owner.identity, repository->storage.settings->identity) == 0 ||
            repository_owner_is_lost(&repository->owner));
}

enum error_code repository_check_owner(struct repository *repository, struct error *err)
{
    TRY(repository_check_present(repository, err));
    if (repository_owner_is_lost(&repository->owner))
        return error_set(
            err, ERR_REFUSED,
            "the record of who owns %s has been removed; its backups can still be restored. The "
            "primary puts it back if its log continues them; otherwise run: mhactl backup init %s "
            "--take-over",
            repository->storage.root.text, PASTED(SHELL, repository->storage.settings->repository));
    if (!repository_is_ours(repository))
        return error_set(err, ERR_REFUSED,
                         "%s belongs to another cluster (identity %s); if that cluster is gone, run: mhactl "
                         "backup init %s --take-over",
                         repository->storage.root.text, repository->owner.identity,
                         PASTED(SHELL, repository->storage.settings->repository));
    return storage_prepare(&repository->storage, false, err);
}

bool repository_owns_line(const struct repository *repository, struct line_name line)
{
    return line.owner == repository->owner_number;
}

const struct claims *repository_claims(const struct repository *repository)
{
    return &repository->claims;
}

/* ---- writing ---- */

static enum error_code put_owner(struct repository *repository, unsigned number,
                                 const struct repository_owner *owner, uint64_t renewed_us, struct error *err)
{
    struct repository_owner record = *owner;

    record.signed_only = repository->signed_only;
    return trust_put_record(
        repository, path_join(OWNER_FOLDER, name_of_owner(number, owner->identity, renewed_us).text).text,
        codec_format_owner(&record, repository->key.public), err);
}

enum error_code repository_claim(struct repository *repository, const struct repository_owner *owner,
                                 struct error *err)
{
    const struct storage *storage = &repository->storage;
    struct repository_owner present;
    struct line_name last = {0};
    bool differed;

    TRY(repository_read_owner(repository, &present, err));
    if (present.identity[0] && strcmp(present.kind, owner->kind) != 0)
        return error_set(err, ERR_REFUSED, "%s holds backups of %s, not of %s; choose another repository",
                         storage->root.text, present.kind, owner->kind);
    TRY(storage_prepare(storage, true, err));
    TRY(storage_list(storage, "", 1, see_line, &last, err)); /* its owner's record may be lost */
    if (repository->owner_unsigned && !present.identity[0] &&
        last.number) /* prune would take them for forged */
        return error_set(err, ERR_REFUSED,
                         "%s holds only unsigned backups, but those of this key are signed; choose another "
                         "repository, or remove the line '# signed-only' from the key if they are yours",
                         storage->root.text);
    repository->signed_only |= owner->signed_only && !present.identity[0] && !last.number;
    if (present.identity[0]) /* a locked bucket may refuse */
        repository_correct_texts(repository, &differed, &(struct error){0});
    else
        TRY(repository_put_texts(repository, err));
    if (strcmp(present.identity, owner->identity) == 0)
        return ERR_OK;
    TRY(put_owner(repository, MAX(repository->owner_number, last.owner) + 1, owner, 0, err));
    return repository_check_present(repository, err);
}

/* A refusal stays for as long as its owner does. */
static bool is_superseded(void *context, const char *name, uint64_t bytes)
{
    const struct repository *repository = context;
    struct claim claim = {0};

    (void)bytes;
    if (!name_parse_claim(name, &claim) && !name_parse_owner(name, &claim.time_us))
        return false;
    return claim.time_us && claim.time_us + SUPERSEDED_US < clock_wall_us() &&
           strcmp(name, repository->owner_file.text) != 0 &&
           !(claim.refused && claim.owner >= repository->owner_number);
}

enum error_code repository_tidy_records(struct repository *repository, struct error *err)
{
    return storage_remove(&repository->storage, OWNER_FOLDER, is_superseded, repository, err);
}

/* A locked bucket may refuse all but the record, which has a new name. */
enum error_code repository_renew(struct repository *repository, struct error *err)
{
    const struct storage *storage = &repository->storage;
    struct repository_owner owner = repository->owner;
    uint64_t wall_us = clock_wall_us();
    struct error ignored;

    if (wall_us < repository->renewed_us + DAY_US)
        return ERR_OK;
    repository_put_texts(repository, &ignored);
    strcpy(owner.identity, storage->settings->identity);
    TRY(put_owner(repository, repository->owner_number, &owner, wall_us, err));
    repository_tidy_records(repository, &ignored);
    return repository_check_present(repository, err);
}

enum error_code repository_mark_signed_only(struct repository *repository, struct error *err)
{
    TRY(repository_check_owner(repository, err));
    repository->signed_only = true;
    if (repository->owner.signed_only)
        return ERR_OK;
    TRY(put_owner(repository, repository->owner_number, &repository->owner,
                  MAX(clock_wall_us(), repository->renewed_us + SECOND_US), err));
    return repository_check_present(repository, err);
}

static bool is_earlier_refusal(void *context, const char *name, uint64_t bytes)
{
    const struct claim *renewed = context;
    struct claim claim;

    (void)bytes;
    return name_parse_claim(name, &claim) && claim.refused && !by_seniority(&claim, renewed) &&
           claim.promoted_us == renewed->promoted_us && claim.time_us + SECOND_US <= renewed->time_us;
}

static enum error_code put_claim(struct repository *repository, unsigned owner, struct claim claim,
                                 struct error *err)
{
    const struct storage *storage = &repository->storage;
    struct error ignored;

    claim.owner = owner;
    claim.time_us = clock_wall_us();
    TRY(storage_put_text(storage, path_join(OWNER_FOLDER, name_of_claim(&claim).text).text, "See README.\n",
                         err));
    if (claim.refused)
        storage_remove(storage, OWNER_FOLDER, is_earlier_refusal, &claim, &ignored);
    return ERR_OK;
}

enum error_code repository_put_claim(struct repository *repository, struct claim claim, struct error *err)
{
    return put_claim(repository, repository->owner_number, claim, err);
}

enum error_code repository_lock_out(struct repository *repository, struct claim rival, struct error *err)
{
    unsigned next = repository->owner_number + 1;

    rival.refused = true;
    TRY(put_claim(repository, next, rival, err));
    return put_owner(repository, next, &repository->owner, 0, err);
}
