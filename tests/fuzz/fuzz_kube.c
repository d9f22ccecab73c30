/* Kubernetes' objects and quantities (kube/api/object.h), and what programs print in a pod (kube/pod/output.h).
 * fuzz: runs=20000 max_len=600 */
#include <string.h>

#include "kube/api/object.h"
#include "kube/pod/output.h"
#include "tests/fuzz/fuzz.h"

static void check_object(json_t *object, const char *path)
{
    json_t *picked = object_pick(object, "metadata.name spec status.conditions"),
           *digest = object_digest(object);

    FUZZ_CHECK(strcmp(object_name(picked), object_name(object)) == 0, "what is picked is kept");
    object_label(object, "app");
    object_annotation(object, "note");
    object_is_terminating(object);
    object_text(object_condition(object, "Ready"), "message");
    object_quantity(object, "spec.resources.requests.storage");
    object_number(object, path);
    json_decref(picked);
    json_decref(digest);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    char *text = fuzz_string(data, size);
    json_t *object = json_loads(text, 0, NULL), *quantity = json_string_nocheck(text);
    struct output output = {0};

    if (object)
        check_object(object, text);
    object_quantity(quantity, "");
    output_oom_kills(text);
    for (char *rest = text, *line; (line = strsep(&rest, "\n"));)
        output_note_line(&output, line, 1);
    FUZZ_CHECK(!strchr(output_cause(&output, 1), '\n'), "a cause is one line");
    json_decref(object);
    json_decref(quantity);
    free(text);
    return 0;
}
