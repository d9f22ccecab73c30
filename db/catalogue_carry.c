/* What `mhactl join` does with a setting, where its class does not decide that: see catalogue.h. */
#include "db/catalogue.h"

#define PG CATALOGUE_POSTGRESQL
#define MYSQL CATALOGUE_MYSQL
#define BOTH (CATALOGUE_MARIADB | CATALOGUE_MYSQL)

/* clang-format off */
const struct catalogue_group catalogue_carrying[] = {
    /* Required, but with room for the operator's choice; or exceptions to the families below. */
    {PG, CARRY_VALUE,
     .names = "max_replication_slots max_slot_wal_keep_size reserved_connections wal_keep_size ssl_ciphers "
              "ssl_ecdh_curve ssl_groups ssl_min_protocol_version ssl_max_protocol_version "
              "ssl_prefer_server_ciphers ssl_tls13_ciphers"},
    {BOTH, CARRY_VALUE,
     .names = "binlog_expire_logs_seconds max_user_connections ssl_cipher"},

    {PG, CARRY_MEMORY,
     .names = "autovacuum_work_mem effective_cache_size maintenance_work_mem min_dynamic_shared_memory "
              "shared_buffers"},
    {BOTH, CARRY_MEMORY,
     .names = "aria_pagecache_buffer_size innodb_buffer_pool_size key_buffer_size temptable_max_ram"},

    {PG, CARRY_LIBRARIES,
     .names = "archive_library local_preload_libraries oauth_validator_libraries session_preload_libraries "
              "shared_preload_libraries"},
    {BOTH, CARRY_LIBRARIES,
     .names = "plugin_load_add"},

    {PG, CARRY_LOCALE,
     .names = "lc_messages lc_monetary lc_numeric lc_time"},

    {BOTH, CARRY_FIXED,
     .names = "innodb_page_size"},
    {MYSQL, CARRY_FIXED,
     .names = "lower_case_table_names"},

    /* Paths, names, addresses, certificates, and what depends on the kernel or the unit. */
    {PG, CARRY_HOST,
     .names = "archive_cleanup_command bonjour* cluster_name config_file data_directory dynamic_library_path "
              "dynamic_shared_memory_type extension_control_path extension_destdir external_pid_file "
              "hba_file huge_page* ident_file io_method krb_server_keyfile log_directory max_stack_depth "
              "shared_memory_type ssl* synchronized_standby_slots syslog_ident unix_socket_*"},
    {BOTH, CARRY_HOST,
     .names = "admin_* aria_log_dir_path auto_increment_offset basedir caching_sha2_password_p* "
              "character_sets_dir clone_ssl_* datadir extra_port file_key_management_file* ft_stopword_file "
              "general_log_file init_file innodb_buffer_pool_chunk_size innodb_buffer_pool_filename "
              "innodb_buffer_pool_instances innodb_buffer_pool_size_* innodb_data_* innodb_dedicated_server "
              "innodb_directories innodb_doublewrite_dir innodb_linux_aio innodb_log_group_home_dir "
              "innodb_numa_interleave innodb_redo_log_archive_dirs innodb_temp_* innodb_tmpdir "
              "innodb_undo_directory innodb_undo_tablespaces innodb_use_native_aio large_page* "
              "lc_messages_dir log_bin_index log_error log_error_services log_slow_query_file "
              "open_files_limit pid_file plugin_dir relay_log relay_log_index relay_log_info_file "
              "replica_load_tmpdir report_* secure_file_priv server_memory sha256_password_pri* "
              "sha256_password_pub* slave_load_tmpdir slow_query_log_file socket ssl_* system_time_zone "
              "tmpdir"},
    /* No option file can set these. */
    {BOTH, CARRY_HOST,
     .names = "default_collation_for_utf8mb4 foreign_key_checks unique_checks"},
    {MYSQL, CARRY_HOST,
     .names = "sql_auto_is_null sql_big_selects sql_safe_updates sql_select_limit"},

    /* Directives and options that are no settings, second names, and what follows from another setting. */
    {PG, CARRY_NEVER,
     .names = "application_name include include_dir include_if_exists recovery_target* transaction_deferrable "
              "transaction_isolation transaction_read_only"},
    {BOTH, CARRY_NEVER,
     .names = "character_set_client character_set_connection character_set_database character_set_results "
              "chroot collation_connection collation_database early_plugin_load expire_logs_days "
              "group_replication_* gtid_purged loose_* mysqlx* plugin_load rpl_semi_sync_* "
              "slave_parallel_workers storage_engine transaction_read_only user wsrep_*"},
    {CATALOGUE_MARIADB, CARRY_NEVER,
     .names = "transaction_isolation"},
    {MYSQL, CARRY_NEVER,
     .names = "init_slave log_slave_updates master_* rpl_stop_slave_timeout skip_slave_start slave_* "
              "sql_replica_skip_counter sql_slave_skip_counter"},
    {0},
};
/* clang-format on */
