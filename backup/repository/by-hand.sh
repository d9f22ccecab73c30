#!/bin/bash
# Restores mha4rdb's backups without its programs. Run it as the database server's user:
#
#     bash restore-by-hand.sh [--from FOLDER] KEY DIRECTORY [STOP]
#
# FOLDER is the cluster's folder in the repository; by default the one that holds this script. Whoever can write there
# can change that copy of the script, so run the package's: /usr/share/mha4rdb/restore-by-hand.sh.
#
# In the environment:
#     COPY=line-.../copy/NAME   starts from that copy instead of the newest
#     CLUSTER=NAME              the cluster's name, if the folder has another
#     ALLOW_UNSIGNED=yes        also uses unsigned files that the repository has no record of
#
# The first part of this script reads the repository. One for each server follows, and describes STOP.
# shellcheck disable=SC2034,SC2317
set -euo pipefail
shopt -s nullglob
export LC_ALL=C
umask 077

fail() { echo "restore-by-hand.sh: $*" >&2; exit 1; }
clean_up() { :; }

repository=$(dirname "$(realpath "$0")")
if [[ ${1:-} == --from && $# -gt 1 ]]; then
    repository=$(realpath "$2")
    shift 2
fi
[[ $# == [23] ]] || fail "usage: bash restore-by-hand.sh [--from FOLDER] KEY DIRECTORY [STOP]"
type age zstd >/dev/null || fail "install age and zstd"
for below in "$repository"/*/owner; do
    [[ -d $repository/owner ]] || fail "$repository is above the cluster's folder; name that folder instead: --from ${below%/owner}"
done
cluster=${CLUSTER:-${repository##*/}}
into=$(realpath -m "$2")
stop=${3:-}
work=$(mktemp -d -p "${TMPDIR:-/var/tmp}")
trap 'clean_up || :; rm -rf "$work"' EXIT
tr '\r' '\n' <"$1" | tr -cd '!-~\n' >"$work/key-file"
grep -m 1 '^AGE-SECRET-KEY-' "$work/key-file" >"$work/key" || fail "$1 holds no key"
signed_only=false
! grep -qx '#signed-only' "$work/key-file" || signed_only=true
cd "$repository"
odd=$(find owner line-* ! -type f ! -type d -print -quit) || :
[[ -z $odd ]] || fail "$repository/$odd is not a regular file; remove it"

# ---- signatures, as the README describes them. What is checked is a private copy, which is then used. ----

# HMAC-SHA256 (RFC 2104) of the input, with the key that set_key was given. No other program sees that key.
set_key() {
    local i byte
    inner='' outer=''
    for ((i = 0; i < 64; i++)); do
        printf -v byte %d "'${1:i:1}"
        printf -v inner '%s\\x%02x' "$inner" $((byte ^ 0x36))
        printf -v outer '%s\\x%02x' "$outer" $((byte ^ 0x5c))
    done
}
sum() { sha256sum | cut -c 1-64; }
hmac() { printf %b "$outer$({ printf %b "$inner" && cat; } | sum | sed 's/../\\x&/g')" | sum; }
set_key 'mha4rdb backup signature 1'
set_key "$(tr -d '\n' <"$work/key" | hmac)"

# signature PLACE: the line that signs the input
signature() { echo "  \"signature\": \"$({ printf '%s\n' "$cluster" "$1" && cat; } | hmac)\","; }
# is_ours PLACE FILE
is_ours() { [[ $(sed -n 2p "$2") == "$(sed 2d "$2" | signature "$1")" ]]; }
forged() { fail "$1 is damaged or forged: its signature is wrong, or the cluster is not named $cluster (set CLUSTER)"; }

# check PLACE FILE: false if it has no signature
check() {
    [[ $(sed -n 2p "$2") == '  "signature": "'* ]] || return 1
    is_ours "$@" || forged "$1"
}

# admit PLACE FILE: for an unsigned record, or the opening of an unsigned encrypted file
admit() {
    local list=$work/list.$BASHPID place=${1%/*}/unsigned.txt
    if $signed_only && [[ ${ALLOW_UNSIGNED:-} != yes ]]; then
        if ! { cp "$repository/$place" "$list" 2>/dev/null && is_ours "$place" "$list" &&
            grep -qxF "$(sum <"$2")  ${1##*/}" "$list"; }; then
            fail "$1 is damaged or forged: it is not signed, and was not there like this when signing began"
        fi
        : >"$list"
    fi
    [[ -e $work/warned ]] || echo "Warning: this backup is unsigned, wholly or in part, like those of release 0.3.0." \
        "Whoever could write to the repository may have forged it." | tee "$work/warned" >&2
}

# ---- the repository's files ----

# valid PLACE KEY VALUE: every value from the repository passes here before its first use, whether it is signed or not.
# Bash runs commands that it finds in arithmetic, and a server loads what its options name.
valid() {
    local number='(0|[1-9][0-9]{0,17})' lsn='[0-9A-F]{1,8}/[0-9A-F]{1,8}' plain='[-0-9A-Za-z_.,:;]*' form
    local settings='innodb_(page_size|data_file_path|undo_tablespaces|default_row_format|file_per_table|strict_mode|native_foreign_keys)'
    settings+='|innodb_compression_(algorithm|default)|innodb_ft_(m(in|ax)_token_size|enable_stopword)|ft_m(in|ax)_word_len|ngram_token_size'
    settings+='|lower_case_table_names|aria_block_size|(character_set|collation)_server|default_storage_engine|mysql56_temporal_format'
    settings+='|explicit_defaults_for_timestamp|old_mode|partial_revokes|restrict_fk_on_non_standard_key|mysql_native_password'
    settings+='|plugin_(maturity|load_add)|(slave|replica)_type_conversions'
    case ${kind:-}:$2 in
    *:kind) form='mariadb|galera|mysql|postgresql' ;;
    *:path) form='line-[-0-9oe]+/copy/[^/[:cntrl:]]+' ;;
    *:name) form='base|tablespace-[0-9]+' ;;
    *:format) form='[12]?' ;;
    *:layer) form="[0-9]{8}T[0-9]{6}Z-[^/[:cntrl:]]+ $number" ;;
    *:extent) form="[0-9a-f]{32} $number $number" ;;
    *:file) form="[fd] [0-9a-f]{1,32} $number [0-7]{1,3}" ;;
    *:server_version) form='[[:print:]]*' ;;
    *_us | *:major | *:segment_bytes | *:max_prepared_transactions) form=$number ;;
    *:redo) form=$lsn ;;
    postgresql:from | postgresql:to) form="$number@$lsn(,$number@$lsn)*" ;;
    *:from | *:to) form='[-0-9A-Za-z_:,]*' ;;
    *:detail) form="(($settings)=($plain|\"$plain\")( |\$))*" ;;
    esac
    [[ $3 =~ ^($form)$ ]] || fail "${1//[[:cntrl:]]/?} has an invalid $2: it is damaged, forged, or newer than this script"
}

# field FILE KEY: a value at the top level of a JSON file
field() { sed -n "s/^  \"$2\": //p" "$1" | sed -e 's/,$//' -e 's/^"\(.*\)"$/\1/' -e 's/\\\(.\)/\1/g'; }
manifest() { field "$work/manifest" "$1"; }
decrypt() { age -d -i "$work/key"; }
streams() { sed -n 's/^      "name": "\(.*\)",$/\1/p' "$work/manifest"; }
pieces() { cat "$work/needed-pieces"; }

stream() {
    local opening=$work/opening.$BASHPID
    cat "$repository/$copy/$1".{????,?????} </dev/null | if $copy_signed; then
        decrypt | {
            [[ $(head -c 98 | tail -c 83) == "$(echo stream | signature "$copy/$1")" ]] || forged "$copy/$1"
            zstd -qcd
        }
    else
        head -c 200 >"$opening"
        admit "$copy/$1.0000" "$opening"
        cat "$opening" - | decrypt | zstd -qcd
    fi
}

# sealed FILE: the content of a part or of the list of files
sealed() {
    decrypt <"$repository/$1" | {
        [[ $(head -c 96 | tail -c 83) == "$(echo part | signature "$1")" ]] || forged "$1"
        zstd -qcd
    }
}

# Builds each stream's files in a folder below $blocks: writes the extents of all layers in turn, and cuts each file to its size.
gather_blocks() {
    local type key size mode path name count number part offset length
    local -A paths=()
    sealed "$copy/files" >"$work/files"
    mkdir "$work/sizes"
    while read -r type key size mode path; do
        valid "$copy/files" file "$type $key $size $mode"
        printf -v path %b "$path"
        [[ /$path/ != */../* ]] || fail "$copy/files has an invalid path"
        path=$blocks/$path
        [[ -d ${path%/*} ]] || mkdir -p "${path%/*}"
        if [[ $type == d ]]; then
            mkdir -p "$path"
        else
            paths[$key]=$path
            printf '%s\0' "$path" >>"$work/sizes/$size"
        fi
    done <"$work/files"
    sed -n 's/^      "\(copy\|count\)": "\?\([^"]*\)"\?,$/\2/p' "$work/manifest" | while read -r name && read -r count; do
        valid "$copy" layer "$name $count"
        for ((number = 0; number < count; number++)); do
            printf -v part '%s/%s/parts/%06d' "${copy%/*}" "$name" "$number"
            [[ -f $repository/$part ]] || fail "$part is missing"
            sealed "$part" | while read -r key offset length; do
                valid "$part" extent "$key $offset $length"
                dd "of=${paths[$key]:-/dev/null}" "seek=$offset" "count=$length" bs=1M iflag=fullblock,count_bytes oflag=seek_bytes \
                    conv=notrunc status=none
            done
        done
    done
    for size in "$work"/sizes/*; do xargs -0 truncate -s "${size##*/}" <"$size"; done
}

# unpack STREAM DIRECTORY COMMAND...: COMMAND unpacks a stream that was stored as it came
unpack() {
    if [[ $format != 2 ]]; then
        stream "$1" | "${@:3}"
        return
    fi
    [[ -e $work/files ]] || gather_blocks
    [[ -d $blocks/$1 ]] || return 0
    find "$blocks/$1" -mindepth 1 -maxdepth 1 -exec mv -t "$2" {} +
    rmdir "$blocks/$1"
    rmdir --ignore-fail-on-non-empty "$blocks"
}

# with_piece PIECE COMMAND...: checks it, and runs the command with its head in the file $own and its log as input
with_piece() {
    local own=$work/piece.$BASHPID size key
    { head -c 200 >"$own.opening" && cat "$own.opening" -; } <"$repository/$1" | decrypt >"$own.plain" ||
        fail "$1 is damaged"
    size=$(od -An -j4 -N4 -tu4 --endian=little "$own.plain")
    head -c $((8 + size)) "$own.plain" | tail -c +9 >"$own"
    check "$1" "$own" || admit "$1" "$own.opening"
    for key in from to time_us; do valid "$1" $key "$(head_value $key)"; done
    "${@:2}" <"$own.plain" || fail "$1 cannot be unpacked"
    rm "$own" "$own".*
}
head_value() { sed -n "s/^$1 //p" "$own"; }
piece() { with_piece "$1" zstd -qcd; }
# piece_head PIECE KEY
piece_head() { with_piece "$1" head_value "$2"; }

# word KEY 'key=value other="with spaces"'
word() {
    local rest=$2 pattern='^ *([^ =]+)(="(([^"\]|\\.)*)"|=([^ "]*))?(.*)$' value
    while [[ $rest =~ $pattern ]]; do
        value=${BASH_REMATCH[3]}${BASH_REMATCH[5]} rest=${BASH_REMATCH[6]}
        if [[ ${BASH_REMATCH[1]} == "$1" ]]; then printf '%b\n' "${value//\\\"/\"}"; fi
    done
}

# chain LINE: "EPOCH NUMBER PREVIOUS TIME PATH" for each piece on its chain, newest first
chain() {
    find "$1" -regextype posix-extended -regex 'line-[-0-9oe]+/log/[0-9]+/[0-9]{1,15}(\.e[0-9]+){2}\.[0-9T]+Z\.zst\.age' |
        awk -F '[/.]e?' '{ print $5, $4 + 0, $6, $7, $0 }' | sort -k1,1nr -k2,2nr -k4,4r |
        awk 'NR == 1 || ($2 == n - 1 && $1 == e) || ($2 < n - 1 && $1 <= e) { print; n = $2; e = $3 }'
}

# holds A B: position A has all of position B
holds() {
    local a=${1##*@} b=${2##*@}
    if [[ $kind == postgresql ]]; then
        (((16#${a%/*} << 32 | 16#${a#*/}) >= (16#${b%/*} << 32 | 16#${b#*/})))
        return
    fi
    printf '%s\n' "$1" "$2" | awk -F, '
        function see(origin, first, last,    k) {
            if (NR == 1) { n++; origins[n] = origin; firsts[n] = first + 0; lasts[n] = last + 0; return }
            for (k = 1; k <= n; k++) if (origins[k] == origin && firsts[k] <= first + 0 && last + 0 <= lasts[k]) return
            exit 1
        }
        { for (i = 1; i <= NF; i++) {
            count = split($i, part, ":"); tag = ""
            if (count == 1) { split($i, gtid, "-"); see(gtid[1] "-" gtid[2], 0, gtid[3]) }
            for (j = 2; j <= count; j++)
                if (part[j] !~ /^[0-9]/) tag = part[j]
                else { ends = split(part[j], range, "-"); see(part[1] ":" tag, range[1], range[ends]) }
        } }'
}

# The last record counts, or the last signed one if any says so.
owners=(owner/*.json)
((${#owners[@]})) || fail "$repository is not a repository"
for file in "${owners[@]}"; do
    cp "$file" "$work/owner"
    is_ours "$file" "$work/owner" || continue
    cp "$work/owner" "$work/signed-owner"
    [[ $(field "$work/owner" signed_only) != true ]] || signed_only=true
done
if $signed_only && [[ -e $work/signed-owner ]]; then cp "$work/signed-owner" "$work/owner"; fi
[[ $(field "$work/owner" format) == 1 ]] || fail "the repository is newer than this script"
[[ $(field "$work/owner" public_key) == "$(age-keygen -y "$work/key")" ]] || fail "$1 is the wrong key"
kind=$(field "$work/owner" kind)
valid owner kind "$kind"

copy=${COPY:-}
copy=${copy%/}
if [[ -z $copy ]]; then
    line=$(for line in line-*; do
        echo "${line#*-o} $(chain "$line" | awk 'NR == 1 { e = $1 } END { print e + 0 }') $line"
    done | sort -k1,1n -k2,2n -k3,3 | awk 'END { print $3 }')
    for file in "$line"/copy/*/manifest.json; do copy=${file%/*}; done
fi
[[ -f $copy/manifest.json ]] || fail "${copy:-the current line} holds no complete copy; set COPY to one of:" line-*/copy/*
valid "$copy" path "$copy"
cp "$copy/manifest.json" "$work/manifest"
copy_signed=true
if ! check "$copy/manifest.json" "$work/manifest"; then
    copy_signed=false
    admit "$copy/manifest.json" "$work/manifest"
fi
for key in from to ended_us server_version; do valid "$copy" $key "$(manifest $key)"; done
format=$(manifest format) blocks=$into/.mha4rdb-blocks
valid "$copy" format "$format"
while IFS= read -r name; do valid "$copy" name "$name"; done < <(streams)
detail=$(manifest detail)
if [[ $kind == postgresql ]]; then
    for key in major segment_bytes redo max_prepared_transactions; do valid "$copy" $key "$(word $key "$detail")"; done
else
    valid "$copy" detail "$detail"
fi

# Go back to the piece in which the copy begins, and forget whatever lies beyond a gap.
copy_from=$(manifest from) later=0
copy_ended=$(date -u -d "@$(($(manifest ended_us) / 1000000))" +%Y%m%dT%H%M%SZ)
chain "${copy%%/*}" >"$work/chain"
while read -r _ number _ time path; do
    if ((later > number + 1)); then
        echo "Warning: piece $((number + 1)) is missing, so the log ends at $time." >&2
        : >"$work/backwards"
    fi
    later=$number
    echo "$path" >>"$work/backwards"
    if [[ $time > $copy_ended ]]; then continue; fi
    piece_from=$(piece_head "$path" from)
    if holds "$copy_from" "$piece_from"; then break; fi
done <"$work/chain"
((later)) || fail "${copy%%/*} has no log"
tac "$work/backwards" >"$work/needed-pieces"
piece_from=$(piece_head "$(tail -n 1 "$work/backwards")" from)
piece_to=$(piece_head "$(head -n 1 "$work/backwards")" to)
if ! holds "$copy_from" "$piece_from" || ! holds "$piece_to" "$(manifest to)"; then fail "the log does not cover $copy"; fi

mkdir -p "$into"
[[ -z $(ls -A "$into") ]] || fail "$into is not empty"
chmod 700 "$into"
cd "$work"
echo "Restoring $copy and $(pieces | wc -l) pieces of the log into $into" >&2
[[ -z $(manifest uncovered) ]] || echo "The backup does not cover $(manifest uncovered | tr -d '[:cntrl:]')" >&2

