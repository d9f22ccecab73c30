#!/usr/bin/python3
"""planted.py [TARGET...] - shows that each fuzz target can fail.

For each target a bug is planted in a copy of the tree (a check dropped, a bound off by one); the bounded run of `make
fuzz-check` must find it. So that this is not left to chance, keep an input that shows it in the corpus, with a name that begins with `seed-`.
Prints a line each and a last one; run from the top folder, after `make fuzz-check`."""
import os
import re
import shutil
import subprocess
import sys

# target: (file, what stands there, what is planted)
PLANTED = {
    "agent": ("agent/cluster/follow.c", 'policy_shut(input, output, "this node is not the leader");', "policy_db_op(input, output, DB_OP_OPEN);"),
    "beanstalk": ("jobs/beanstalk/parse.c", "if (parser->in_long_line || line_size", "if (line_size"),
    "binlog": ("common/base/span.h", "bool overrun = size > span->size;", "bool overrun = false;"),
    "blocks": ("backup/repository/extents.c", "extent.size > size - EXTENT_LINE_BYTES", "extent.size > size"),
    "cluster": ("agent/cluster/codec_parts.c", "|| message->n_members > CLUSTER_SYNC_MAX", ""),
    "config": ("common/base/setting.c", "if (strlen(text) >= size)", "if (strlen(text) > size)"),
    "dbworker": ("agent/dbworker.c", "    waiting->id = 0;\n", ""),
    "endpoints": ("client/lib/endpoint.c", "item->name[0] != '/' || ", ""),
    "frames": ("common/net/frames.c", "length == 0 || length > frame_max", "length > frame_max"),
    "galera": ("galera/server_log.c", "if (!log->has_clients)\n        see_start", "if (1)\n        see_start"),
    "gate": ("common/status/view.c", "if (view->now_us >= view->status->primary_until_us)", "if (0)"),
    "greeting": ("db/starttls.c", "if (rest.overrun)", "if (0)"),
    "job_file": ("client/ctl/json_scan.c", "if (!skip_one_of(&at, end, \"0\") && !skip_digits(&at, end))", "if (!skip_digits(&at, end))"),
    "jobs": ("jobs/queue/snapshot.c", "if (!tube || record.narrow[STATE]", "if (record.narrow[STATE]"),
    "join": ("agent/join/admission.c", "if (admission->host[0] && strcmp(admission->host, host) != 0)", "if (0)"),
    "kube": ("kube/api/object.c", "*text += length + ((*text)[length] != '\\0');", "*text += length + 1;"),
    "kube_sieve": ("kube/api/sieve.c", "sieve->escaped = !sieve->escaped && c ==", "sieve->escaped = c =="),
    "membership": ("common/group/membership.c", "if (group_membership_by_id(membership, member->id))", "if (0)"),
    "notes": ("backup/repository/storage.c", ' && !strstr(end, "../") ? end', " ? end"),
    "peer": ("common/group/wire.c", "if (message->n_entries > RAFT_APPEND_ENTRIES_MAX)", "if (0)"),
    "pem": ("common/net/x509.c", "(unsigned char)*at <= ' ' || ", ""),
    "position": ("db/position/gtid_list.c", "if (position->count == POSITION_ITEMS_MAX)", "if (0)"),
    "postgres": ("backup/postgres/wal.c", "if (flags & PAGE_OVERWRITES) {", "if (0) {"),
    "raft": ("common/raft/append.c", "commit = message->commit < match ? message->commit : match", "commit = message->commit"),
    "rebuild": ("rebuild/chunks.c", "    if (length == FAILED)\n        return read_failure(stream, err);\n    if (length > size || length > CHUNK_BYTES_MAX)", "    if (length > size || length > CHUNK_BYTES_MAX)\n        return ERR_OK;\n    if (0)"),
    "reply": ("common/status/status.c", "DOMAINS_SHOWN_MAX * DOMAIN_END_BYTES", "DOMAINS_SHOWN_MAX * 48"),
    "repository": ("backup/repository/chain.c", "return piece->epoch == next->previous_epoch;", "return true;"),
    "sealed": ("common/store/fileio.c", "if (le32toh(crc) != sealed_crc(bytes, bytes + SEALED_HEADER_BYTES, whole - SEALED_HEADER_BYTES))", "if (0)"),
    "setup": ("common/base/quote.c", r""""%", "\"\\\n\r"}""", r""""%", "\"\\\n"}"""),
    "sieve": ("backup/galera/sieve.c", "head->transactions++", "head->transactions += 2"),
    "time": ("jobs/run/calendar.c", "return instant_of(local);", "return instant_of(local) - 3600;"),
    "text": ("common/base/quote.c", "return !quote_printable_size(at) || text_after(at, \"   \")", "return !quote_printable_size(at)"),
    "tls": ("common/net/net.c", "return strcmp(a, b);", "return strncmp(a, b, strlen(b));"),
    "vip": ("agent/vip/vip.c", "if (strcmp(message->address, vip->address) != 0)", "if (0)"),
    "vipd": ("vipd/lease.c", "if (epoch == 0 || epoch < lease->epoch)", "if (epoch == 0)"),
    "wal": ("common/store/recover.c", "if (i > 0 && entry.index != message->entries[i - 1]->index + 1)", "if (0)"),
    "waldump": ("rebuild/postgres/tail.c", "tail->message_left = out->bytes;", ""),
    "worker": ("dbworker/write_permit.c", "    if (op == DB_OP_OPEN && !lease_lives", "    if (0 && !lease_lives"),
}


def call(folder, *command):
    return subprocess.run(command, cwd=folder, capture_output=True, text=True)


def main():
    top = os.getcwd()
    folder = os.path.abspath("build/planted")
    shutil.rmtree(folder, ignore_errors=True)
    listed = call(top, "git", "ls-files", "--cached", "--others", "--exclude-standard").stdout.split()
    for path in filter(os.path.exists, listed):
        os.makedirs(os.path.dirname(os.path.join(folder, path)), exist_ok=True)
        shutil.copy2(path, os.path.join(folder, path), follow_symlinks=False)
    # objects are taken over: make finds them up to date by their times
    shutil.copytree("build/fuzz", os.path.join(folder, "build/fuzz"), ignore=shutil.ignore_patterns("found", "failed", "log"))
    found = 0
    chosen = sys.argv[1:] or sorted(PLANTED)
    for target in chosen:
        name, before, after = PLANTED[target]
        path = os.path.join(folder, name)
        shutil.copy2(os.path.join(top, name), path)
        text = open(path).read()
        if before not in text:
            print("  PLANT %-11s %s has changed: the bug cannot be planted" % (target, name))
            continue
        open(path, "w").write(text.replace(before, after, 1))
        made = call(folder, "make", "-j2", "VARIANT=fuzz", "TARGET=" + target, "fuzz-programs",
                    "CFLAGS=-Wno-error -Wno-unused")
        if made.returncode != 0:
            print("  PLANT %-11s does not compile: %s" % (target, made.stderr.strip()[-300:]))
        run = call(folder, "sh", "tests/fuzz/run.sh", "check", target)
        why = re.search(r"property broken: .*|runtime error: .*|ERROR: \w+Sanitizer: [-\w]+", run.stdout)
        if made.returncode == 0 and run.returncode != 0:
            found += 1
            print("  PLANT %-11s found: %s" % (target, why.group(0) if why else "see build/planted"))
        else:
            print("  PLANT %-11s NOT FOUND" % target)
        shutil.copy(os.path.join(top, name), path)  # with a new time: it is compiled again
    shutil.rmtree(folder, ignore_errors=True)
    print("planted: bugs=%d found=%d" % (len(chosen), found))
    return 0 if found == len(chosen) else 1


if __name__ == "__main__":
    sys.exit(main())
