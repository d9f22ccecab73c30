/* `mha4rdb-kube declared` */
#include <string.h>
#include <unistd.h>

#include "common/base/log.h"
#include "common/base/note.h"
#include "common/base/program.h"
#include "kube/api/object.h"
#include "kube/declared/apply.h"
#include "kube/declared/declared.h"
#include "kube/declared/input.h"
#include "kube/pod/engine.h"

#define TIMEOUT_S 600 /* a large extension may take minutes */

static void write_result(const json_t *result)
{
    json_auto_t *text = object_dump(result);

    note_write(KUBE_DECLARED_FILE, object_text(text, ""));
}

int declared_main(void)
{
    static struct kube_pod pod;
    struct api_client api = {.timeout_ms = 10000};
    json_auto_t *before = json_load_file(KUBE_DECLARED_FILE, 0, NULL);
    json_auto_t *plan = NULL;
    json_auto_t *passwords = NULL;
    json_auto_t *result = declared_under_way();
    char digest[DECLARED_DIGEST_BYTES], troubles[DECLARED_TROUBLES_BYTES] = "";
    struct error err;

    if (!engine_enter(&pod))
        return PROGRAM_EXIT_USAGE;
    alarm(TIMEOUT_S);
    note_read(DECLARED_WANTED_FILE, digest, sizeof digest);
    if (input_fetch_plan(&api, &pod, &plan, &err) != ERR_OK) {
        declared_add_trouble(troubles, err.text);
    } else if (object_at(plan, "declared")) {
        declared_digest(object_at(plan, "declared"), digest);
        if (!object_is(before, "digest", digest)) /* the spec may go back before this has ended */
            write_result(result);
        passwords = input_fetch_passwords(&api, &pod, object_at(plan, "declared"), troubles);
        declared_apply(pod.spec, object_at(plan, "declared"), passwords, troubles);
    }
    json_decref(result);
    result = declared_result(before, digest, troubles);
    if (troubles[0] && !object_is(before, "trouble", troubles))
        log_warning("%s", troubles);
    write_result(result);
    return troubles[0] ? PROGRAM_EXIT_FATAL : 0;
}
