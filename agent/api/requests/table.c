#include "agent/api/requests/table.h"

#include <stdio.h>

#define ROW(body, kind) [MHA__CONTROL_REQUEST__BODY_##body] = &kind,

const struct request_kind request_unknown = {.role = ROLE_ADMIN};

const struct request_kind *request_kind_of(const Mha__ControlRequest *asked)
{
    static const struct request_kind *const kinds[] = {REQUEST_KINDS(ROW)};
    size_t body = asked->body_case;

    return body < sizeof kinds / sizeof kinds[0] && kinds[body] ? kinds[body] : &request_unknown;
}

void request_describe(const Mha__ControlRequest *asked, char *text, size_t size)
{
    const struct request_kind *kind = request_kind_of(asked);

    if (kind->words_of)
        kind->words_of(asked, text, size);
    else
        snprintf(text, size, "%s", kind->words ? kind->words : "something that this version does not know");
    text_make_printable(text, '?');
}
