/* The settings of PostgreSQL 15 to 18: see catalogue.h. */
#include "db/catalogue.h"

#define PG CATALOGUE_POSTGRESQL
#define IRRELEVANT CATALOGUE_IRRELEVANT
#define OVERRIDDEN CATALOGUE_OVERRIDDEN
#define MANAGED CATALOGUE_MANAGED
#define REQUIRED CATALOGUE_REQUIRED
#define EQUAL CATALOGUE_EQUAL
#define LIMIT CATALOGUE_LIMIT
#define LISTENS CATALOGUE_LISTENS
#define SECRET CATALOGUE_SECRET
#define WITH_VIP CATALOGUE_WITH_VIP
#define VITAL CATALOGUE_VITAL

/* clang-format off */
const struct catalogue_group catalogue_postgresql[] = {
    /* ---- what the agent sets ---- */

    {PG, MANAGED,
     .names = "synchronous_standby_names primary_conninfo primary_slot_name"},
    /* In session.c. */
    {PG, OVERRIDDEN,
     .names = "application_name client_connection_check_interval client_encoding client_min_messages jit "
              "max_parallel_workers_per_gather plan_cache_mode work_mem"},
    {PG, OVERRIDDEN | EQUAL,
     .names = "array_nulls bytea_output datestyle default_transaction_isolation exit_on_error "
              "extra_float_digits idle_in_transaction_session_timeout idle_session_timeout intervalstyle "
              "lock_timeout quote_all_identifiers standard_conforming_strings statement_timeout "
              "transaction_timeout",
     .why = "clients would see the database behave differently after a change of the primary"},
    {PG, OVERRIDDEN | EQUAL,
     .names = "search_path",
     .why = "clients would see the database behave differently after a change of the primary",
     .remedy = "give search_path the same value on all members   (and a reload)"},
    {PG, OVERRIDDEN | REQUIRED,
     .names = "default_transaction_read_only synchronous_commit"},

    /* ---- required: check_settings.c says why ---- */

    {PG, REQUIRED,
     .names = "allow_alter_system data_sync_retry fsync full_page_writes hot_standby "
              "idle_replication_slot_timeout ignore_checksum_failure ignore_invalid_pages "
              "max_replication_slots max_slot_wal_keep_size mha4rdb_guard.exempt_role post_auth_delay "
              "pre_auth_delay promote_trigger_file recovery_end_command recovery_min_apply_delay "
              "recovery_target recovery_target_lsn recovery_target_name recovery_target_time "
              "recovery_target_timeline recovery_target_xid reserved_connections restart_after_crash "
              "restore_command wal_keep_size wal_log_hints wal_receiver_status_interval "
              "wal_retrieve_retry_interval zero_damaged_pages"},

    /* ---- compared between the members ---- */

    /* A standby stops replaying where one of these is smaller than on its primary. */
    {PG, LIMIT,
     .names = "max_connections max_worker_processes max_prepared_transactions max_locks_per_transaction"},
    {PG, LIMIT | REQUIRED,
     .names = "max_wal_senders"},
    {PG, LISTENS,
     .names = "listen_addresses"},
    {PG, EQUAL | WITH_VIP | VITAL,
     .names = "port",
     .why = "clients of the virtual IP would not find the server after a change of the primary"},
    {PG, EQUAL,
     .names = "wal_level max_logical_replication_workers max_active_replication_origins "
              "track_commit_timestamp",
     .why = "logical replication could stop at a change of the primary"},
    {PG, EQUAL,
     .names = "archive_mode archive_timeout summarize_wal",
     .why = "backups and the WAL archive would depend on which node is the primary"},
    /* The command may differ from host to host, and may hold a password. */
    {PG, EQUAL | SECRET,
     .names = "archive_command archive_library",
     .why = "the WAL archive would have a gap while the node without it is the primary",
     .remedy = "set it on all members, or on none"},
    {PG, EQUAL | REQUIRED,
     .names = "shared_preload_libraries",
     .why = "an extension would work on one node only, and a standby cannot replay the WAL of an extension that it has not loaded",
     .remedy = "load the same libraries, in the same order, on all members   (and a restart)"},
    /* ALTER SYSTEM would take the whole list for one name. */
    {PG, EQUAL,
     .names = "local_preload_libraries session_preload_libraries oauth_validator_libraries",
     .why = "clients would see the database behave differently after a change of the primary",
     .remedy = "load the same libraries on all members   (and a reload)"},
    {PG, EQUAL,
     .names = "output_plugin_libraries",
     .why = "logical replication could stop at a change of the primary",
     .remedy = "allow the same output plugins on all members   (and a reload)"},
    {PG, EQUAL | VITAL,
     .names = "ssl",
     .why = "a client that can log in now might be refused after a change of the primary"},
    {PG, EQUAL,
     .names = "ssl_min_protocol_version ssl_max_protocol_version password_encryption krb_caseins_users "
              "db_user_namespace",
     .why = "a client that can log in now might be refused after a change of the primary"},
    {PG, EQUAL,
     .names = "autovacuum track_counts",
     .why = "tables would be vacuumed or not, depending on which node is the primary"},
    {PG, EQUAL,
     .names = "allow_in_place_tablespaces backslash_quote composite_type_mismatch "
              "default_table_access_method default_tablespace default_text_search_config event_triggers "
              "lo_compat_privileges old_snapshot_threshold restrict_nonsystem_relation_kind row_security "
              "session_replication_role timezone timezone_abbreviations transform_null_equals xmlbinary "
              "xmloption lc_monetary lc_numeric lc_time",
     .why = "clients would see the database behave differently after a change of the primary"},

    /* ---- irrelevant ---- */

    /* Our replication connection has timeouts of its own (postgres_standby.c), its own slot and its own name.
     * The agent ends readers that hold up the replay before a promotion. */
    {PG, IRRELEVANT,
     .names = "wal_sender_timeout wal_receiver_timeout wal_receiver_create_temp_slot cluster_name "
              "max_standby_archive_delay max_standby_streaming_delay hot_standby_feedback "
              "vacuum_defer_cleanup_age"},
    /* Without effect while no recovery target is set. */
    {PG, IRRELEVANT,
     .names = "recovery_target_action recovery_target_inclusive"},
    /* For logical replication only; the first names the slots of other hosts. */
    {PG, IRRELEVANT,
     .names = "synchronized_standby_slots sync_replication_slots logical_decoding_work_mem "
              "max_parallel_apply_workers_per_subscription max_sync_workers_per_subscription"},
    /* How soon and how fast WAL and pages are written. With every value a commit is on the disk before it is
     * acknowledged. */
    {PG, IRRELEVANT,
     .names = "archive_cleanup_command backend_flush_after bgwriter_* checkpoint_* commit_delay "
              "commit_siblings file_copy_method file_extend_method io_* max_wal_size min_wal_size "
              "recovery_init_sync_method recovery_prefetch wal_buffers wal_compression "
              "wal_consistency_checking wal_decode_buffer_size wal_init_zero wal_recycle wal_skip_threshold "
              "wal_summary_keep_time wal_sync_method wal_writer_delay wal_writer_flush_after"},
    /* Each host's own. A value that keeps us out shows in the logins that every check makes. */
    {PG, IRRELEVANT,
     .names = "authentication_timeout bonjour* config_file data_directory "
              "dynamic_library_path extension_control_path extension_destdir external_pid_file "
              "gss_accept_delegation hba_file ident_file krb_server_keyfile md5_password_warnings "
              "scram_iterations ssl_* superuser_reserved_connections tcp_* unix_socket_*"},
    /* Fixed by the build or by initdb, or a state that the server shows. All members are copies of one data
     * directory. */
    {PG, IRRELEVANT,
     .names = "block_size data_checksums data_directory_mode in_hot_standby integer_datetimes "
              "max_function_args max_identifier_length max_index_keys num_os_semaphores segment_size "
              "server_encoding server_version* transaction_deferrable transaction_isolation "
              "transaction_read_only wal_block_size wal_segment_size"},
    /* Memory and workers. */
    {PG, IRRELEVANT,
     .names = "commit_timestamp_buffers dynamic_shared_memory_type effective_* hash_mem_multiplier "
              "huge_page* maintenance_* max_files_per_process max_notify_queue_pages max_parallel_* "
              "max_pred_locks_* max_stack_depth min_dynamic_shared_memory multixact_member_buffers "
              "multixact_offset_buffers notify_buffers serializable_buffers shared_buffers shared_memory_* "
              "subtransaction_buffers temp_* transaction_buffers"},
    /* Plans, and vacuum. */
    {PG, IRRELEVANT,
     .names = "autovacuum_* constraint_exclusion cpu_* cursor_tuple_fraction default_statistics_target "
              "enable_* force_parallel_mode from_collapse_limit geqo* gin_* jit_* join_collapse_limit "
              "min_parallel_* parallel_* random_page_cost recursive_worktable_factor seq_page_cost "
              "synchronize_seqscans vacuum_*"},
    /* Logs, statistics, locales and debugging. */
    {PG, IRRELEVANT,
     .names = "backtrace_functions compute_query_id debug_* event_source icu_validation_level lc_* log_* "
              "logging_collector send_abort_for_* stats_fetch_consistency syslog_* trace_* track_* "
              "update_process_title"},
    /* For statements of kinds that we do not issue. */
    {PG, IRRELEVANT,
     .names = "allow_system_table_mods check_function_bodies createrole_self_grant deadlock_timeout "
              "default_toast_compression default_transaction_deferrable escape_string_warning "
              "ignore_system_indexes remove_temp_files_after_crash"},
    {0},
};
/* clang-format on */
