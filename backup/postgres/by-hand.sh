# shellcheck shell=bash disable=SC2154
# PostgreSQL. STOP is the LSN of the first record to leave out, or a time such as '2026-12-26 14:15 +01:00'.
# The pieces, one after another, are the WAL. A position lists TIMELINE@LSN for the end of each timeline.
major=$(word major "$detail") size=$(word segment_bytes "$detail") redo=$(word redo "$detail")
PATH=/usr/lib/postgresql/$major/bin:/usr/pgsql-$major/bin:$PATH
[[ $(postgres --version) == *") $major"[!0-9]* ]] || fail "put the programs of PostgreSQL $major on the PATH"
[[ $(id -u) != 0 ]] || fail "run this as the server's user, not as root"
lsn() { local text=${1##*@}; echo $((16#${text%/*} << 32 | 16#${text#*/})); }
cd "$into" || exit

# The copy, without what made it a member of the cluster.
unpack base . tar -xi -f -
find . -name .mha4rdb-blocks -prune -o \( -name '.mha4rdb-*' -o -name 'mha4rdb.pgpass*' -o -name '*.signal' -o -name tablespace_map \) -prune -exec rm -r {} +
for oid in $(streams | sed -n 's/^tablespace-//p'); do
    mkdir -p "mha4rdb-tablespaces/$oid"
    unpack "tablespace-$oid" "mha4rdb-tablespaces/$oid" tar -xi -C "mha4rdb-tablespaces/$oid" -f -
    ln -sT "../mha4rdb-tablespaces/$oid" "pg_tblspc/$oid"
done
for file in postgresql.conf postgresql.auto.conf pg_hba.conf pg_ident.conf; do
    [[ ! -e $file ]] || mv "$file" "$file.original"
done

# Segments, each named by the timeline of its last byte. pg_waldump reads only one timeline, so it gets links.
mapfile -t paths < <(pieces)
IFS=, read -ra history <<<"$(piece_head "${paths[-1]}" to)"
at=$(lsn "$(manifest from)") last=${history[-1]%@*} end=${history[-1]#*@} index=0
for path in "${paths[@]}"; do piece "$path"; done |
    tail -c +$((at - $(lsn "$(piece_head "${paths[0]}" from)") + 1)) | split -b "$size" -a 8 - pg_wal/part
mkdir "$work/wal"
for file in pg_wal/part*; do
    while ((index + 1 < ${#history[@]} && $(lsn "${history[index]}") < at + size)); do index=$((index + 1)); done
    printf -v name %08X%08X%08X "${history[index]%@*}" $((at >> 32)) $(((at & 0xFFFFFFFF) / size))
    truncate -s "$size" "$file"
    mv "$file" "pg_wal/$name"
    ln -s "$into/pg_wal/$name" "$work/wal/00000001${name:8}"
    at=$((at + size))
done

# A history file for every number. The result takes the first that is free, well above the old cluster's.
for ((timeline = 2; timeline < last + 100; timeline++)); do
    printf -v name pg_wal/%08X.history "$timeline"
    echo '# mha4rdb: skipped' >"$name"
done
for ((index = 1; index < ${#history[@]}; index++)); do
    printf -v name pg_wal/%08X.history "${history[index]%@*}"
    printf '%s\trestored\n' "${history[@]:0:index}" | tr @ '\t' >"$name"
done

target=()
if [[ $stop =~ ^(before:)?([0-9A-Fa-f]{1,8}/[0-9A-Fa-f]{1,8})$ ]]; then
    (($(lsn "${BASH_REMATCH[2]}") < $(lsn "$end"))) || fail "the log ends at $end"
    end=${BASH_REMATCH[2]} target=(-c "recovery_target_lsn=${BASH_REMATCH[2]}" -c recovery_target_inclusive=off)
elif [[ -n $stop ]]; then
    target=(-c "recovery_target_time=$stop" -c recovery_target_inclusive=off)
fi

# What the log needs. A tablespace that it creates goes to its original location, which a live server may be using.
# A prepared transaction's name can hold any lines. It ends at a time, in a zone that no user can guess.
zone=$(od -An -N12 -tx1 /dev/urandom | tr -d ' ' | tr 0-9 g-p)
record='^rmgr: .{11} len [(]rec/tot[)]: [ 0-9/]{13,}, tx: *([0-9]+), lsn: ([0-9A-F/]+), prev [0-9A-F/]+, desc:'
TZ=${zone}0 pg_waldump --path="$work/wal" --timeline=1 --start="$redo" --end="$end" --rmgr=Tablespace --rmgr=XLOG --rmgr=Transaction |
    sed -nE -e "\#$record PREPARE #{ s##prepare \\1\\n#; P; :name; /$zone/d; n; b name; }" \
        -e "s#$record CREATE [0-9]+ \"(.+)\"\$#tablespace \\2 \\3#p" \
        -e "s#$record PARAMETER_CHANGE .* max_prepared_xacts=([0-9]+).*#limit \\3#p" >"$work/needs"
prepared=$(word max_prepared_transactions "$detail")
while read -r what value location; do
    case $what in
    limit) prepared=$((value > prepared ? value : prepared)) ;;
    prepare) printf -v name %08X "$value" && for file in pg_twophase/*"$name"; do rm "$file"; done ;;
    tablespace) [[ -O $location && -z $(ls -A "$location") ]] ||
        fail "the log creates a tablespace in $location: use a host where that is an empty directory of this user, or STOP $value" ;;
    esac
done <"$work/needs"

echo 'local all all trust' >pg_hba.conf
touch pg_ident.conf recovery.signal
{
    printf '%s\n' "listen_addresses = ''" "unix_socket_directories = '.'" 'max_logical_replication_workers = 0' 'max_replication_slots = 1024'
    ((major < 18)) || echo 'max_active_replication_origins = 1024'
    echo "max_prepared_transactions = $prepared"
    pg_controldata . | sed -nE 's/per_xact/per_transaction/; s/^(wal_l\w+|max_(conn|locks)\w+|track_\w+) setting: */\1 = /p'
} >postgresql.conf
postgres --single -D "$into" -c 'restore_command=exit 1' -c hot_standby=off -c exit_on_error=on -c "recovery_target_timeline=$last" \
    -c recovery_target_action=promote "${target[@]}" postgres >/dev/null <<'SQL' || fail "the replay failed"
DO $$ BEGIN IF to_regclass('mha4rdb.epoch') IS NOT NULL THEN DELETE FROM mha4rdb.epoch; END IF; END $$
SQL
reached=$(tail -n 1 "$(printf pg_wal/%08X.history $((last + 100)))" | cut -f 2)
[[ -n $stop || $(lsn "$reached") == "$(lsn "$end")" ]] || fail "the replay ended at $reached, before $end"
printf 'Restored up to %s. To start a server on it, without network access, and connect to it:\n  %q -D %q start\n  psql -h %q postgres\n' \
    "$reached" "$(command -v pg_ctl)" "$into" "$into"
