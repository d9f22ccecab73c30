# shellcheck shell=bash disable=SC2154
# MariaDB, Galera and MySQL. STOP is before:GTID, or a time such as "2026-12-26 13:15:00 UTC"; without it, all the log is replayed.
# MariaDB logs no times of commits, so there a time stops at the end of the last piece that was archived by then.
# Use the same release series of the server as made the copy.
galera=false
[[ $kind != galera ]] || galera=true kind=mariadb
PATH=$PATH:/usr/sbin:/usr/libexec
options=("--datadir=$into" --skip-networking --skip-log-bin --event-scheduler=OFF --max-allowed-packet=1G)
if [[ $kind == mariadb ]]; then
    server=mariadbd client=mariadb reader=mariadb-binlog exec_mode='GLOBAL slave_exec_mode'
    options+=(--skip-slave-start --skip-symbolic-links) # which also ignores DATA DIRECTORY
else
    server=mysqld client=mysql reader=mysqlbinlog exec_mode='SESSION rbr_exec_mode'
    options+=(--skip-replica-start --loose-mysqlx=OFF --gtid-mode=ON --enforce-gtid-consistency=ON --secure-file-priv=NULL)
fi
server=$(realpath "$(type -p $server)") || fail "install the $kind server"
for setting in $detail; do options+=("--loose-${setting//\"/}"); done
series=$(manifest server_version | cut -d. -f1,2)
[[ $("$server" --no-defaults --version) == *" Ver $series."* ]] || fail "the copy needs $server $series"

stop_gtid='' stop_us=''
if [[ $stop == before:* ]]; then
    stop_gtid=${stop#before:}
    ! holds "$(manifest to)" "$stop_gtid" || fail "$copy already has $stop_gtid; set COPY to an older one"
elif [[ -n $stop ]]; then
    stop_us=$(date -u -d "$stop" +%s%6N) || fail "STOP must be before:GTID or a time"
    ((stop_us / 1000000 >= $(manifest ended_us) / 1000000)) || fail "$copy ends after $stop; set COPY to an older one"
fi

# An account for this run, since --skip-grant-tables would leave out events, loadable functions and plugins.
account="'mha4rdb-restore'@localhost" password=Aa1-$(od -An -N16 -tx8 /dev/urandom | tr -d ' ')
printf '%s;\n' "DROP USER IF EXISTS $account" "CREATE USER $account IDENTIFIED BY '$password'" \
    "GRANT ALL ON *.* TO $account WITH GRANT OPTION" >init.sql
printf '%s\n' '[client]' user=mha4rdb-restore "password=$password" >client.cnf
start=("$server" --no-defaults "${options[@]}" "--user=$(id -u)" "--socket=$work/socket" "--pid-file=$work/pid" "--tmpdir=$work"
    "--relay-log=$work/relay" "--init-file=$work/init.sql" --innodb-flush-log-at-trx-commit=0
    --loose-{simple_password_check,cracklib_password_check,password_reuse_check,validate_password}"=OFF")
sql() { $client "--defaults-file=$work/client.cnf" "--socket=$work/socket" --binary-mode --max-allowed-packet=1G "$@"; }

if [[ $kind == mariadb ]]; then
    unpack base "$into" mbstream -x -C "$into"
    rm -f "$into"/*/*.isl # they lead to the original server's files
    mariadb-backup --prepare "--target-dir=$into" --innodb-undo-directory=. \
        "--innodb-data-file-path=$(word innodb_data_file_path "$detail")" 2>log || fail "$(tail log)"
    # This rolls back what had not quite committed, and always exits with an error.
    "${start[@]}" --tc-heuristic-recover=ROLLBACK --innodb-lock-wait-timeout=1 "--log-bin=$work/unused" 2>log || :
else
    unpack base "$into" tar -xif - --no-same-owner --no-overwrite-dir -C "$into"
fi
"${start[@]}" >log 2>&1 &
pid=$!
clean_up() { [[ -z $pid ]] || { kill "$pid" && wait "$pid"; }; }
until sql -e 'DO 0' 2>/dev/null; do
    kill -0 "$pid" 2>/dev/null || fail "the server did not start: $(tail log)"
    sleep 0.2
done

# A table that has lost its DATA DIRECTORY must be copied, or a later ALTER TABLE crashes the server.
[[ $kind != mariadb ]] || sql -Nr --default-character-set=utf8mb4 <<'SQL' | sql --default-character-set=utf8mb4
SELECT 'SET foreign_key_checks = 0, system_versioning_alter_history = KEEP, sql_mode = NO_DIR_IN_CREATE;';
SELECT DISTINCT BINARY CONCAT('ALTER TABLE `', CONVERT(CONVERT(BINARY REPLACE(REPLACE(SUBSTRING_INDEX(NAME, '#', 1), '@0060', '@0060@0060'),
    '/', '@0060@002e@0060') USING filename) USING utf8mb4), '` FORCE, ALGORITHM = COPY;')
    FROM information_schema.INNODB_SYS_TABLES WHERE FLAG & 64 AND NAME NOT RLIKE '/(#|FTS_0)';
SQL

# The reader prints statements as they are, so they can hold any of its lines. This prints the file "plain" with only its events of
# format and GTID (types 15, 33, 42 and 162), which hold no user's text. The file "places" gets the new and the old offset of each.
skeleton() {
    printf %b "$(od -An -v -w512 -tx8 --endian=big plain | tr -d ' ' | awk '
        function byte(i) { return 16 * index(hex, substr(rest, 2 * i + 1, 1)) + index(hex, substr(rest, 2 * i + 2, 1)) }
        function has(bytes) { while (length(rest) < 2 * bytes && (getline more) > 0) rest = rest more; return length(rest) >= 2 * bytes }
        function skip(bytes) {
            for (at += bytes; length(rest) < 2 * bytes; rest = more) { bytes -= length(rest) / 2; if ((getline more) <= 0) exit }
            rest = substr(rest, 2 * bytes + 1)
        }
        BEGIN {
            hex = "123456789abcdef"; kept = 4; printf "fe62696e"
            for (skip(4); has(19); skip(size)) {
                type = byte(4); size = byte(9) + 256 * (byte(10) + 256 * (byte(11) + 256 * byte(12)))
                if (size < 19) exit
                if ((type == 15 || type == 33 || type == 42 || type == 162) && has(size)) {
                    printf "%.0f %.0f\n", kept, at >"places"; kept += size
                    print substr(rest, 1, 2 * size)
                }
            }
        }' | sed 's/../\\x&/g' | tr -d '\n')"
}

# bounds PIECE: two offsets in the file "plain": the first transaction to apply, and the one to stop before; 0 for none.
# MySQL itself skips the transactions that it has.
bounds() {
    skeleton >bare
    $reader --no-defaults --base64-output=decode-rows bare |
        awk -v copied="$(manifest from)" -v gtid="$stop_gtid" -v time="$stop_us" -v stamp="$(piece_head "$1" time_us)" '
        function see(id, new) {
            if (!end && (id == gtid || (time && stamp + 0 >= time + 0))) end = at
            if (!end && !first && new) first = at
        }
        BEGIN { for (i = split(copied, item, ","); i; i--) { split(item[i], n, "-"); if (n[3] + 0 > last[n[1]]) last[n[1]] = n[3] + 0 } }
        BEGIN { while ((getline <"places") > 0) place[$1] = $2 }
        /^# at [0-9]+$/ { at = place[$3] }
        /^#[0-9]+ +[0-9:]+ server id / {
            if (match($0, /original_committed_timestamp=[0-9]+/)) stamp = substr($0, RSTART + 29, RLENGTH - 29)
            for (i = 8; i <= 10; i++) if ($i == "GTID" && split($(i + 1), n, "-") == 3) see($(i + 1), n[3] + 0 > last[n[1]])
        }
        /^SET @@SESSION.GTID_NEXT= .*:/ { split($0, quoted, "\047"); see(quoted[2], 1) }
        END { print first ? first : 0, end ? end : 0 }'
}

{
    [[ $kind == mariadb ]] || echo 'RESET REPLICA ALL;'
    # No copy has the rows of MEMORY tables, and the log may change them.
    echo "SET $exec_mode = (SELECT IF(COUNT(*), 'IDEMPOTENT', 'STRICT') FROM information_schema.TABLES
        WHERE ENGINE = 'MEMORY' AND TABLE_TYPE = 'BASE TABLE');"
    ! $galera || printf 'DELETE FROM mysql.wsrep_%s;\n' cluster cluster_members streaming_log
    end=0
    for path in $(pieces); do
        piece "$path" >plain
        size=$(stat -c %s plain)
        ((size > 4)) || continue
        bounds "$path" >offsets
        read -r first end <offsets
        ((first == 0)) || $reader --no-defaults "--start-position=$first" "--stop-position=$((end ? end : size))" plain
        ((end == 0)) || break
    done
    [[ -z $stop ]] || ((end)) || fail "the log has nothing at or after $stop; leave STOP out to replay all of it"
} | sql >/dev/null
# ALTER EVENT makes whoever runs it the definer, and the reader does not show who that was.
orphans=$(sql -Ne "SELECT CONCAT(EVENT_SCHEMA, '.', EVENT_NAME) FROM information_schema.EVENTS WHERE DEFINER = 'mha4rdb-restore@localhost'")
[[ -z $orphans ]] || echo "Warning: these events have lost their definer: ${orphans//$'\n'/, }. Set it with ALTER DEFINER = ... EVENT." >&2
sql -e "DROP USER IF EXISTS $account"
clean_up
pid=''
rm -f "$into/auto.cnf"
! $galera || : >"$into/mha4rdb.no-history" # the seqno in InnoDB is still the copy's
sync -f "$into"
echo "Done. Start a server on it, without a network:"
printf ' %q' env -C "$into" "$server" --no-defaults "${options[@]}" --socket=restored.sock --tmpdir=.
echo
