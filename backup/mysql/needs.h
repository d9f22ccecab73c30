/* needs.h - what a server needs in order to read a copy and replay its log. Pure.
 *
 * A manifest's detail has the variables of NEEDS_VARIABLES, and a plugin_load_add for each plugin. It may be
 * unsigned, so nothing else in it becomes an option, and no value can name a path. */
#ifndef MHA_BACKUP_MYSQL_NEEDS_H
#define MHA_BACKUP_MYSQL_NEEDS_H

#include "common/base/error.h"
#include "common/base/text.h"

/* As a list for SQL. Each server has only some. repository/by-hand.sh has the same list. */
#define NEEDS_VARIABLES                                                                                  \
    "'innodb_page_size', 'innodb_data_file_path', 'innodb_undo_tablespaces', 'lower_case_table_names', " \
    "'aria_block_size', 'character_set_server', 'collation_server', 'default_storage_engine', "          \
    "'innodb_default_row_format', 'innodb_file_per_table', 'innodb_strict_mode', "                       \
    "'innodb_compression_algorithm', 'innodb_compression_default', 'innodb_ft_min_token_size', "         \
    "'innodb_ft_max_token_size', 'innodb_ft_enable_stopword', 'ft_min_word_len', 'ft_max_word_len', "    \
    "'ngram_token_size', 'mysql56_temporal_format', 'explicit_defaults_for_timestamp', 'old_mode', "     \
    "'partial_revokes', 'restrict_fk_on_non_standard_key', 'innodb_native_foreign_keys', "               \
    "'mysql_native_password', 'plugin_maturity', 'slave_type_conversions', 'replica_type_conversions'"

/* Adds a word to a detail. Folders are left out of the value, for a copy has all its files in one. */
void needs_note(struct text *detail, const char *name, const char *value);
/* Adds the detail's settings as lines of an option file. ERR_CORRUPT. */
enum error_code needs_write_options(const char *detail, struct text *options, struct error *err);
/* `printed`: by `program --version`. ERR_REFUSED: it is not of the series that made the copy. */
enum error_code needs_check_version(const char *copied, bool mariadb, const char *program,
                                    const char *printed, struct error *err);

#endif
