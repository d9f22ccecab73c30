#include "kube/pod/initdb.h"

#include <errno.h>
#include <glob.h>
#include <limits.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "common/base/note.h"
#include "common/base/text.h"
#include "kube/pod/output.h"

#define SETTINGS_VERSION 160000 /* initdb takes -c */
#define SAMPLE "/postgresql.conf.sample"

/* Before that, initdb's server reads only the sample in the folder of its input files. */
static enum error_code replace_sample(const char *datadir, const char *scratch, struct error *err)
{
    static const char ask[] = "initdb --show \"$0\" 2>&1 | sed -n 's/^share_path=//p'";
    struct pod_job job = {.output.quiet = true};
    glob_t found = {0};
    bool made;

    TRY(pod_job_run(&job, ARGV("/bin/sh", "-c", ask, datadir), err));
    if (job.output.last[0] != '/')
        return error_set(err, ERR_REFUSED, "initdb --show does not name the folder of its input files");
    glob(SPRINTF("%s/*", job.output.last), 0, NULL, &found);
    made = (mkdir(scratch, 0700) == 0 || errno == EEXIST) &&
           note_write(SPRINTF("%s" SAMPLE, scratch), "huge_pages = off\n");
    for (size_t i = 0; made && i < found.gl_pathc; i++)
        made = symlink(found.gl_pathv[i], SPRINTF("%s%s", scratch, strrchr(found.gl_pathv[i], '/'))) == 0 ||
               errno == EEXIST;
    if (!made)
        error_set(err, ERR_IO, "cannot fill %s: %s", scratch, strerror(errno));
    globfree(&found);
    return made ? ERR_OK : ERR_IO;
}

enum error_code initdb_run(unsigned version, const char *datadir, const char *scratch, struct error *err)
{
    bool takes_settings = version >= SETTINGS_VERSION;

    if (!takes_settings)
        TRY(replace_sample(datadir, scratch, err));
    return pod_job_run(&(struct pod_job){.output.quiet = true},
                       ARGV("initdb", "--username=postgres", "--encoding=UTF8", "--auth=reject",
                            "--data-checksums", "--no-sync", takes_settings ? "-c" : "-L",
                            takes_settings ? "huge_pages=off" : scratch, datadir),
                       err);
}
