#include "common/net/names.h"

#include <errno.h>
#include <event2/dns.h>
#include <netinet/in.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>

#include "common/base/clock.h"
#include "common/net/internal.h"

#define ANSWER_MS 2000

/* Options of evdns, in seconds. All name servers have their turn, twice over, before ANSWER_MS is up; an answer that
 * comes late still counts. */
static const char *const options[][2] = {
    {"timeout:", "0.3"},
    {"attempts:", "10"},
    {"getaddrinfo-allow-skew:", "1"}, /* between the answers for IPv4 and IPv6 */
};

struct names_question {
    struct evdns_base *dns;
    struct evdns_getaddrinfo_request *request; /* NULL: answered */
    struct event *timer;                       /* for the answer; then for the end */
    names_answer answer;                       /* NULL: forgotten */
    void *context;
};

static void question_free(struct names_question *question)
{
    if (question->dns)
        evdns_base_free(question->dns, 0);
    loop_free_event(&question->timer);
    free(question);
}

static void on_timer(evutil_socket_t fd, short what, void *context)
{
    struct names_question *question = context;

    (void)fd;
    (void)what;
    if (question->request)
        evdns_getaddrinfo_cancel(question->request); /* calls on_found */
    else
        question_free(question);
}

static void on_found(int failed, struct evutil_addrinfo *found, void *context)
{
    struct names_question *question = context;

    question->request = NULL;
    loop_add_after(question->timer, 0); /* until the next turn of the loop evdns may still use its base */
    if (question->answer)
        question->answer(question->context, found,
                         failed == EVUTIL_EAI_CANCEL ? "no name server responds"
                                                     : evutil_gai_strerror(failed));
    else if (found)
        evutil_freeaddrinfo(found);
}

/* evdns would write a line to stderr for each question that a name server does not answer. */
static void log_nothing(int warning, const char *text)
{
    (void)warning;
    (void)text;
}

static struct names_question *question_new(struct event_base *base)
{
    struct names_question *question = calloc(1, sizeof *question);

    if (!question)
        return NULL;
    evdns_set_log_fn(log_nothing);
    question->timer = evtimer_new(base, on_timer, question);
    question->dns = evdns_base_new(base, 0);
    if (!question->timer || !question->dns) {
        question_free(question);
        return NULL;
    }
    /* Where it fails there is still /etc/hosts, which it reads first. */
    (void)evdns_base_resolv_conf_parse(question->dns, DNS_OPTIONS_ALL, "/etc/resolv.conf");
    for (size_t i = 0; i < sizeof options / sizeof options[0]; i++)
        evdns_base_set_option(question->dns, options[i][0], options[i][1]);
    return question;
}

struct names_question *names_ask(struct event_base *base, const char *host, const char *port,
                                 names_answer answer, void *context)
{
    struct evutil_addrinfo hints = {
        .ai_socktype = SOCK_STREAM, .ai_family = AF_UNSPEC, .ai_protocol = IPPROTO_TCP};
    struct names_question *question = question_new(base);

    if (!question) {
        answer(context, NULL, strerror(ENOMEM));
        return NULL;
    }
    question->answer = answer;
    question->context = context;
    loop_add_after(question->timer, MS_TO_US(ANSWER_MS));
    question->request = evdns_getaddrinfo(question->dns, host, port, &hints, on_found, question);
    return question->request ? question : NULL;
}

void names_forget(struct names_question *question)
{
    if (question)
        question->answer = NULL;
}
