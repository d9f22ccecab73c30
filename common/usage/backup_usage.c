#include "common/usage/backup_usage.h"

#define SECOND_OPTION                                                                                \
    {                                                                                                \
        "second", .help = "this host's second repository, instead of the first", .spelled_out = true \
    }

const struct usage_option backup_source_options[] = {
    {"from", "REPOSITORY", .help = "read this repository, even on a host outside the cluster",
     .offers = OFFER_FILES},
    {"key", "FILE", .help = "with --from: the key that `mhactl backup init` created", .offers = OFFER_FILES},
    {"cluster", "NAME", .help = "with --from: whose backups, if it holds several clusters"},
    {"rclone-config", "FILE", .help = "with --from: the configuration of an rclone remote",
     .offers = OFFER_FILES},
    SECOND_OPTION,
    {0}};

static const struct usage_option init_options[] = {
    {"key", "FILE", .help = "the key that the first host created; all others need it", .offers = OFFER_FILES},
    {"rclone-config", "FILE", .help = "the configuration of the rclone remote", .offers = OFFER_FILES},
    {"new-key", .help = "make a key for this new repository, although the host has one", .spelled_out = true},
    {"second", .help = "keep it beside the first repository", .spelled_out = true},
    {"add-only", .help = "never remove or replace a file there; pruning runs elsewhere", .spelled_out = true},
    {"take-over", .help = "write to another cluster's repository, which stops its backups"},
    {"yes", .help = "do not wait until the new key has been saved"},
    {0}};

const struct usage backup_init_usage = {
    .name = "backup init",
    .purpose = "switch backups on for this host",
    .words = {{.value = "REPOSITORY",
               .help = "an absolute directory, or rclone:REMOTE:PATH",
               .offers = OFFER_FILES}},
    .place = WORD_OPTIONAL,
    .options = init_options,
    .examples = {"backup init /mnt/backups", "backup init /mnt/backups --key backup.key"},
};

static const struct usage_option now_options[] = {
    {"full", .help = "store everything, and not only what has changed since the last copy",
     .spelled_out = true},
    SECOND_OPTION,
    {0}};

const struct usage backup_now_usage = {
    .name = "backup now",
    .purpose = "make a copy of this host's server; prefer a replica",
    .options = now_options,
    .examples = {"backup now"},
};

static const struct usage_option off_options[] = {SECOND_OPTION, {0}};

const struct usage backup_off_usage = {
    .name = "backup off",
    .purpose = "switch backups off on this host; the repository and the key are kept",
    .options = off_options,
    .examples = {"backup off"},
};

static const struct usage_option list_options[] = {
    {"output", "table|json", .help = "the format; default: table", .letter = 'o', .choices = "table json"},
    {0}};

const struct usage backup_list_usage = {
    .name = "backup list",
    .purpose = "show the copies, and the periods that can be restored",
    .options = list_options,
    .shared = backup_source_options,
    .examples = {"backup list", "backup list --from /mnt/backups --key backup.key"},
};

static const struct usage_option prune_options[] = {
    {"check", .help = "only show what would be removed"},
    {"keep-days", "DAYS", .help = "with --from: every moment of so many days stays", .spelled_out = true},
    {"keep-monthly", "COPIES", .help = "with --from: so many older copies stay, one for each month",
     .spelled_out = true},
    {0}};

const struct usage backup_prune_usage = {
    .name = "backup prune",
    .purpose = "remove the backups that are no longer needed",
    .options = prune_options,
    .shared = backup_source_options,
    .examples = {"backup prune --check",
                 "backup prune --from /mnt/backups --key backup.key --keep-days 14 --keep-monthly 0"},
};

static const struct usage_option release_options[] = {
    {"yes", .help = "do not ask for confirmation"},
    {"datadir", "DIRECTORY", .help = "the server's data directory, if it is down", .offers = OFFER_FILES},
    {0}};

const struct usage backup_release_usage = {
    .name = "backup release",
    .purpose = "delete the data that a restore has kept on this host",
    .words = {{.value = "NUMBER", .help = "as `mhactl status` shows it"}},
    .place = WORD_OPTIONAL,
    .options = release_options,
    .examples = {"backup release 1"},
};

static const struct usage_option verify_options[] = {
    {"line", "NUMBER", .help = "verify this older line of `mhactl backup list`"},
    {"into", "DIRECTORY", .help = "restore it under this directory, and remove the result",
     .offers = OFFER_FILES},
    {0}};

const struct usage backup_verify_usage = {
    .name = "backup verify",
    .purpose = "restore the newest copy and its log on trial, or read them if there is no room",
    .options = verify_options,
    .shared = backup_source_options,
    .examples = {"backup verify --into /var/tmp"},
};

static const struct usage_option find_options[] = {
    {"since", "WHEN", .help = "a span such as 30m, 2h or 7d, or a time with its zone", .needed = true},
    {"table", "[DATABASE.]TABLE", .help = "only this table, but also its deletes, updates and alterations"},
    {"line", "NUMBER", .help = "only this line of `mhactl backup list`"},
    {"output", "table|json", .help = "the format; default: table", .letter = 'o', .choices = "table json"},
    {0}};

const struct usage backup_find_usage = {
    .name = "backup find",
    .purpose = "list drops, truncates and changes of many rows, with the target before each",
    .options = find_options,
    .shared = backup_source_options,
    .examples = {"backup find --since 2h --table shop.orders"},
};

static const struct usage_option restore_options[] = {
    {"to", "TARGET",
     .help = "latest, a time with its zone, before:TRANSACTION, after:TRANSACTION or kept:NUMBER",
     .needed = true, .choices = "latest"},
    {"line", "NUMBER", .help = "the target is in this line of `mhactl backup list`, not the newest"},
    {"skip", "TRANSACTION", .help = "leave out these GTIDs, separated by commas; not on PostgreSQL"},
    {"table", "DATABASE.TABLE",
     .help = "bring this table back into the running cluster; run it on the primary", .spelled_out = true},
    {"database", "NAME", .help = "likewise, a whole database", .spelled_out = true},
    {"as", "NAME", .help = "with --table or --database: under this name", .spelled_out = true},
    {"replace", .help = "with --table: in place of the present table, which is kept under another name",
     .spelled_out = true},
    {"into", "DIRECTORY", .help = "build a data directory here; with --table or --database, work here",
     .offers = OFFER_FILES},
    {"over", .help = "replace the cluster's data, and make this node the primary"},
    {"no-undo", .help = "with --over: do not keep the present data, so there is no way back"},
    {"yes", .help = "with --over or --replace: do not ask for confirmation"},
    {"reason", "TEXT", .help = "with --over: why, for the journal and the history"},
    {"datadir", "DIRECTORY", .help = "with --over: the server's data directory, if it is down",
     .offers = OFFER_FILES},
    {"old-primary-is-off", .help = "with --over: you have powered off the unreachable primary"},
    {"allow-unsigned", .help = "also use unsigned files that the repository has no record of"},
    {0}};

const struct usage backup_restore_usage = {
    .name = "restore",
    .purpose = "restore a table, a database, a data directory or the whole cluster",
    .options = restore_options,
    .shared = backup_source_options,
    .examples = {"restore --to before:0-11-84964 --table shop.item",
                 "restore --to latest --into /var/tmp/restored", "restore --to 2026-12-26T13:15:00Z --over"},
};
