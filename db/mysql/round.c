#include "db/mysql/round.h"

#include <string.h>

void round_note(struct round *round, const char *question)
{
    struct round_questions *questions = &round->asked;
    size_t length = strlen(question);

    if (questions->count == ROUND_QUESTIONS || questions->used + length + 1 >= sizeof questions->text)
        return;
    questions->begin[questions->count++] = questions->used;
    memcpy(questions->text + questions->used, question, length);
    questions->used += length;
    questions->text[questions->used++] = ';';
    questions->text[questions->used] = '\0';
}

static bool question_is(const struct round_questions *questions, unsigned i, const char *question)
{
    size_t end = i + 1 < questions->count ? questions->begin[i + 1] : questions->used;
    size_t length = end - questions->begin[i] - 1;

    return strlen(question) == length && memcmp(questions->text + questions->begin[i], question, length) == 0;
}

void round_begin(struct round *round, MYSQL *mysql)
{
    round_end(round, mysql);
    round->allowed = round->allowed || mysql_set_server_option(mysql, MYSQL_OPTION_MULTI_STATEMENTS_ON) == 0;
    round->sent = round->asked;
    round->asked.count = 0;
    round->asked.used = 0;
    round->next = 0;
    /* without the last ';', after which the server would look for one more */
    if (round->sent.count < 2 || !round->allowed ||
        mysql_send_query(mysql, round->sent.text, (unsigned long)round->sent.used - 1) != 0)
        round->sent.count = 0;
}

/* What fails ends the text: nothing after it was carried out. */
int round_read(struct round *round, MYSQL *mysql)
{
    int failed = round->next == 0 ? mysql_read_query_result(mysql) : mysql_next_result(mysql);

    round->next = failed ? round->sent.count : round->next + 1;
    return failed;
}

static void skip_result(struct round *round, MYSQL *mysql)
{
    MYSQL_RES *result = round_read(round, mysql) == 0 ? mysql_store_result(mysql) : NULL;

    mysql_free_result(result);
}

bool round_has(struct round *round, MYSQL *mysql, const char *question)
{
    unsigned i = round->next;

    while (i < round->sent.count && !question_is(&round->sent, i, question))
        i++;
    if (i == round->sent.count)
        return false;
    while (round->next < i)
        skip_result(round, mysql);
    return round->next == i;
}

void round_end(struct round *round, MYSQL *mysql)
{
    while (round->next < round->sent.count)
        skip_result(round, mysql);
}

void round_forget(struct round *round)
{
    memset(round, 0, sizeof *round);
}
