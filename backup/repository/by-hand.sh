#!/bin/bash
# Restores the backups in this folder without mha4rdb. Run it as the database server's user:
#
#     bash restore-by-hand.sh KEY DIRECTORY [STOP]
#
# It takes the newest copy, or the one named by COPY=line-.../copy/NAME in the environment.
# The first half of this script reads the repository. The second is the server's, and describes STOP.
# shellcheck disable=SC2034,SC2317
set -euo pipefail
shopt -s nullglob
export LC_ALL=C
umask 077

fail() { echo "restore-by-hand.sh: $*" >&2; exit 1; }
clean_up() { :; }

[[ $# == [23] ]] || fail "usage: bash restore-by-hand.sh KEY DIRECTORY [STOP]"
type age zstd >/dev/null || fail "install age and zstd"
repository=$(dirname "$(realpath "$0")")
into=$(realpath -m "$2")
stop=${3:-}
work=$(mktemp -d -p "${TMPDIR:-/var/tmp}")
trap 'clean_up || :; rm -rf "$work"' EXIT
tr -cd '!-~\n' <"$1" | grep '^AGE-SECRET-KEY-' >"$work/key" || fail "$1 holds no key"
cd "$repository"
odd=$(find owner line-* ! -type f ! -type d -print -quit) || :
[[ -z $odd ]] || fail "$repository/$odd is not a regular file; remove it"

# field FILE KEY: a value at the top level of a JSON file
field() { sed -n "s/^  \"$2\": //p" "$repository/$1" | sed -e 's/,$//' -e 's/^"\(.*\)"$/\1/' -e 's/\\\(.\)/\1/g'; }
manifest() { field "$copy/manifest.json" "$1"; }
decrypt() { age -d -i "$work/key" "$@"; }
streams() { sed -n 's/^      "name": "\(.*\)",$/\1/p' "$repository/$copy/manifest.json"; }
stream() { cat "$repository/$copy/$1".{????,?????} </dev/null | decrypt | zstd -qcd; }
pieces() { cat "$work/needed-pieces"; }
piece() { decrypt "$repository/$1" | zstd -qcd; }

# piece_head PIECE KEY
piece_head() {
    decrypt "$repository/$1" | {
        size=$(head -c 8 | od -An -j4 -tu4 --endian=little)
        head -c $((size)) | sed -n "s/^$2 //p"
        cat >/dev/null
    }
}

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
    find "$1" -name '[0-9]*.zst.age' | awk -F '[/.]e?' '{ print $5, $4 + 0, $6, $7, $0 }' | sort -k1,1nr -k2,2nr -k4,4r |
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

owners=(owner/*.json)
((${#owners[@]})) || fail "$repository is not a repository"
[[ $(field "${owners[-1]}" format) == 1 ]] || fail "the repository is newer than this script"
[[ $(field "${owners[-1]}" public_key) == $(age-keygen -y "$work/key") ]] || fail "$1 is the wrong key"
kind=$(field "${owners[-1]}" kind)

copy=${COPY:-}
if [[ -z $copy ]]; then
    line=$(for line in line-*; do
        echo "${line#*-o} $(chain "$line" | awk 'NR == 1 { e = $1 } END { print e + 0 }') $line"
    done | sort -k1,1n -k2,2n -k3,3 | awk 'END { print $3 }')
    for file in "$line"/copy/*/manifest.json; do copy=${file%/*}; done
fi
[[ -f $copy/manifest.json ]] || fail "${copy:-the current line} holds no complete copy; set COPY to one of:" line-*/copy/*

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
[[ -z $(manifest uncovered) ]] || echo "The backup does not cover $(manifest uncovered)" >&2

