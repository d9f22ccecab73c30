#include "client/lib/link.h"

#include <assert.h>
#include <stdlib.h>
#include <string.h>

#include "common/base/clock.h"

#define LENGTH_BYTES 4
#define ANSWER_BYTES_MAX (1024u * 1024)
#define ROOM_FIRST 8192u
/* Two clocks part by one in so many at most. */
#define DRIFT 1000

int link_open(struct link *link, const struct endpoint *endpoint, struct why *why)
{
    *link = (struct link){.transport = transport_dial(endpoint, why), .remote = endpoint->key != NULL};
    return link->transport ? 0 : MHA4RDB_EIO;
}

void link_close(struct link *link)
{
    if (link->transport)
        link->transport->kind->close(link->transport);
    free(link->answer);
    *link = (struct link){.transport = NULL};
}

void link_ask(struct link *link, const Mha__ControlRequest *request, uint64_t now_us)
{
    size_t size = mha__control_request__get_packed_size(request);

    assert(size > 0 && LENGTH_BYTES + size <= sizeof link->question);
    memset(link->question, 0, LENGTH_BYTES);
    link->question[LENGTH_BYTES - 1] = (uint8_t)size;
    mha__control_request__pack(request, link->question + LENGTH_BYTES);
    link->question_size = LENGTH_BYTES + size;
    link->sent = 0;
    link->asked_us = now_us;
}

static int send_rest(struct link *link, struct why *why)
{
    while (link->sent < link->question_size) {
        ssize_t sent = link->transport->kind->send(link->transport, link->question + link->sent,
                                                   link->question_size - link->sent, why);
        if (sent < 0)
            return why->code;
        if (sent == 0)
            return 0;
        link->sent += (size_t)sent;
    }
    return 0;
}

/* With its length; as long as that has not come: its length alone. */
static size_t answer_size(const struct link *link)
{
    size_t size = 0;

    if (link->came < LENGTH_BYTES)
        return LENGTH_BYTES;
    for (unsigned i = 0; i < LENGTH_BYTES; i++)
        size = size << 8 | link->answer[i];
    return LENGTH_BYTES + size;
}

static int make_room(struct link *link, size_t wanted, struct why *why)
{
    size_t room = wanted < ROOM_FIRST ? ROOM_FIRST : wanted;
    uint8_t *answer;

    if (wanted > LENGTH_BYTES + ANSWER_BYTES_MAX)
        return why_set(why, MHA4RDB_EINVAL,
                       "the response claims %zu bytes: this is not an mha4rdb agent; name another endpoint",
                       wanted - LENGTH_BYTES);
    if (wanted <= link->room)
        return 0;
    answer = realloc(link->answer, room);
    if (!answer)
        return why_set(why, MHA4RDB_ENOMEM, "out of memory");
    link->answer = answer;
    link->room = room;
    return 0;
}

static int receive_rest(struct link *link, bool *whole, struct why *why)
{
    size_t wanted;

    while (link->came < (wanted = answer_size(link))) {
        int code = make_room(link, wanted, why);
        ssize_t got;

        if (code != 0)
            return code;
        got = link->transport->kind->receive(link->transport, link->answer + link->came, wanted - link->came,
                                             why);
        if (got < 0)
            return why->code;
        if (got == 0)
            return 0;
        link->came += (size_t)got;
    }
    *whole = true;
    return 0;
}

/* The answer was sent after its question left, and before now. One that was not held back comes closest, so
 * the best so far is kept, unless it cannot be true any more: this machine's clock has stood still, say. */
static void compare_clocks(struct link *link, uint64_t sent_us)
{
    uint64_t now_us = clock_now_us();
    int64_t min_us = (int64_t)(link->asked_us - sent_us), max_us = (int64_t)(now_us - sent_us);
    int64_t kept_us = (int64_t)((uint64_t)link->ahead_us - (now_us - link->compared_us) / DRIFT);

    link->ahead_us = link->compared_us && kept_us > min_us && kept_us <= max_us ? kept_us : min_us;
    link->compared_us = now_us;
}

static void translate_lease(struct link *link, Mha__ControlReply *reply)
{
    uint64_t *until_us = &reply->status->primary_until_us;

    if (reply->sent_us)
        compare_clocks(link, reply->sent_us);
    *until_us = reply->sent_us && *until_us > reply->sent_us ? *until_us + (uint64_t)link->ahead_us : 0;
}

int link_step(struct link *link, Mha__ControlReply **reply, struct why *why)
{
    bool whole = false;
    int code;

    *reply = NULL;
    code = send_rest(link, why);
    if (code == 0 && link->sent == link->question_size)
        code = receive_rest(link, &whole, why);
    if (code != 0 || !whole)
        return code;
    *reply = mha__control_reply__unpack(NULL, link->came - LENGTH_BYTES, link->answer + LENGTH_BYTES);
    link->came = 0;
    if (!*reply)
        return why_set(why, MHA4RDB_EINVAL,
                       "the response is not from mha4rdb, or there is no memory for it: does the endpoint "
                       "run a different version?");
    if (link->remote && (*reply)->status)
        translate_lease(link, *reply);
    return 0;
}
