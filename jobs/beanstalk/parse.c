#include "jobs/beanstalk/parse.h"

#include <string.h>
#include <sys/param.h>

#define BAD_FORMAT "BAD_FORMAT\r\n"

/* Arguments: j job, p priority, s seconds, r time to run, c count, t tube, b bytes of the body. */
static const struct {
    const char *name, *arguments;
} verbs[QUEUE_VERBS] = {
    [MHA__JOB_VERB__JOB_PUT] = {"put", "psrb"},
    [MHA__JOB_VERB__JOB_USE] = {"use", "t"},
    [MHA__JOB_VERB__JOB_RESERVE] = {"reserve", ""},
    [MHA__JOB_VERB__JOB_RESERVE_WITH_TIMEOUT] = {"reserve-with-timeout", "s"},
    [MHA__JOB_VERB__JOB_RESERVE_JOB] = {"reserve-job", "j"},
    [MHA__JOB_VERB__JOB_DELETE] = {"delete", "j"},
    [MHA__JOB_VERB__JOB_RELEASE] = {"release", "jps"},
    [MHA__JOB_VERB__JOB_BURY] = {"bury", "jp"},
    [MHA__JOB_VERB__JOB_TOUCH] = {"touch", "j"},
    [MHA__JOB_VERB__JOB_WATCH] = {"watch", "t"},
    [MHA__JOB_VERB__JOB_IGNORE] = {"ignore", "t"},
    [MHA__JOB_VERB__JOB_PEEK] = {"peek", "j"},
    [MHA__JOB_VERB__JOB_PEEK_READY] = {"peek-ready", ""},
    [MHA__JOB_VERB__JOB_PEEK_DELAYED] = {"peek-delayed", ""},
    [MHA__JOB_VERB__JOB_PEEK_BURIED] = {"peek-buried", ""},
    [MHA__JOB_VERB__JOB_KICK] = {"kick", "c"},
    [MHA__JOB_VERB__JOB_KICK_JOB] = {"kick-job", "j"},
    [MHA__JOB_VERB__JOB_STATS] = {"stats", ""},
    [MHA__JOB_VERB__JOB_STATS_JOB] = {"stats-job", "j"},
    [MHA__JOB_VERB__JOB_STATS_TUBE] = {"stats-tube", "t"},
    [MHA__JOB_VERB__JOB_LIST_TUBES] = {"list-tubes", ""},
    [MHA__JOB_VERB__JOB_LIST_TUBE_USED] = {"list-tube-used", ""},
    [MHA__JOB_VERB__JOB_LIST_TUBES_WATCHED] = {"list-tubes-watched", ""},
    [MHA__JOB_VERB__JOB_PAUSE_TUBE] = {"pause-tube", "ts"},
};

const char *beanstalk_verb_name(Mha__JobVerb verb)
{
    return verbs[verb].name;
}

static bool read_number(const char *word, uint64_t most, uint64_t *out)
{
    for (*out = 0; *word; word++) {
        unsigned digit = (unsigned)(*word - '0');

        if (digit > 9 || *out > (most - digit) / 10)
            return false;
        *out = *out * 10 + digit;
    }
    return true;
}

static bool read_argument(char kind, char *word, Mha__JobCommand *command)
{
    uint64_t number;

    if (kind == 't')
        return jobs_tube_is_valid(command->tube = word);
    /* A bound is only a bound, and clients pass their language's largest integer to mean all. */
    if (!read_number(word, kind == 'j' || kind == 'c' ? UINT64_MAX : UINT32_MAX, &number))
        return false;
    if (kind == 'j')
        command->job = number;
    else if (kind == 'p')
        command->priority = (uint32_t)number;
    else if (kind == 's')
        command->seconds = (uint32_t)number;
    else if (kind == 'r')
        command->ttr_s = (uint32_t)number;
    else if (kind == 'c')
        command->count = (uint32_t)MIN(number, UINT32_MAX);
    else
        command->body.len = number;
    return true;
}

static void refuse_request(struct beanstalk_request *out, const char *refusal)
{
    out->kind = BEANSTALK_REFUSED;
    out->refusal = refusal;
}

/* A program that puts a blank around a tube's name may mean another tube. A person's line may have any. */
static bool has_padded_name(const struct beanstalk_request *out, size_t text_size)
{
    Mha__JobVerb verb = out->command.verb;

    return strcmp(verbs[verb].arguments, "t") == 0 &&
           text_size != strlen(verbs[verb].name) + 1 + strlen(out->command.tube);
}

static void parse_line(struct beanstalk_request *out)
{
    char *rest, *word = strtok_r(out->line, " ", &rest);
    Mha__JobVerb verb = 0;

    if (word && strcmp(word, "quit") == 0) {
        out->kind = BEANSTALK_QUIT;
        return;
    }
    while (verb < QUEUE_VERBS && !(word && verbs[verb].name && strcmp(word, verbs[verb].name) == 0))
        verb++;
    if (verb == QUEUE_VERBS) {
        refuse_request(out, "UNKNOWN_COMMAND\r\n");
        return;
    }
    mha__job_command__init(&out->command);
    out->command.verb = verb;
    out->kind = BEANSTALK_COMMAND;
    for (const char *kind = verbs[verb].arguments; *kind && out->kind == BEANSTALK_COMMAND; kind++)
        if (!(word = strtok_r(NULL, " ", &rest)) || !read_argument(*kind, word, &out->command))
            refuse_request(out, BAD_FORMAT);
    if (strtok_r(NULL, " ", &rest))
        refuse_request(out, BAD_FORMAT);
}

static size_t skip_body(struct beanstalk_parser *parser, size_t size, struct beanstalk_request *out)
{
    size_t used = MIN(size, parser->body_left);

    parser->body_left -= used;
    if (!parser->body_left)
        refuse_request(out, "JOB_TOO_BIG\r\n");
    return used;
}

/* The body ends as its command's line did. */
static size_t take_body(struct beanstalk_parser *parser, const uint8_t *data, size_t size, size_t line_size,
                        const char *end, struct beanstalk_request *out)
{
    ProtobufCBinaryData *body = &out->command.body;

    out->kind = BEANSTALK_INCOMPLETE;
    if (body->len > QUEUE_BODY_BYTES_MAX) {
        parser->body_left = (uint64_t)body->len + strlen(end);
        return line_size + skip_body(parser, size - line_size, out);
    }
    if (size < line_size + body->len + strlen(end))
        return 0;
    body->data = (uint8_t *)data + line_size;
    out->kind = BEANSTALK_COMMAND;
    if (memcmp(body->data + body->len, end, strlen(end)) != 0)
        refuse_request(out, "EXPECTED_CRLF\r\n");
    return line_size + body->len + strlen(end);
}

size_t beanstalk_parse(struct beanstalk_parser *parser, const uint8_t *data, size_t size,
                       struct beanstalk_request *out)
{
    const uint8_t *newline;
    const char *end;
    size_t line_size, text_size;

    out->kind = BEANSTALK_INCOMPLETE;
    if (size == 0)
        return 0;
    if (parser->body_left)
        return skip_body(parser, size, out);
    newline = memchr(data, '\n', size);
    if (!newline) {
        parser->in_long_line |= size >= BEANSTALK_LINE_BYTES_MAX;
        return parser->in_long_line ? size : 0;
    }
    line_size = (size_t)(newline - data) + 1;
    if (parser->in_long_line || line_size > BEANSTALK_LINE_BYTES_MAX || memchr(data, '\0', line_size)) {
        parser->in_long_line = false;
        refuse_request(out, BAD_FORMAT);
        return line_size;
    }
    end = line_size > 1 && newline[-1] == '\r' ? "\r\n" : "\n";
    text_size = line_size - strlen(end);
    memcpy(out->line, data, text_size);
    out->line[text_size] = '\0';
    parse_line(out);
    if (out->kind == BEANSTALK_COMMAND && end[0] == '\r' && has_padded_name(out, text_size))
        refuse_request(out, BAD_FORMAT);
    if (out->kind == BEANSTALK_COMMAND && out->command.verb == MHA__JOB_VERB__JOB_PUT)
        return take_body(parser, data, size, line_size, end, out);
    return line_size;
}
