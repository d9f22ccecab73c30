/* round.h - questions that are asked again and again, sent together.
 *
 * A probe of a server asks what the probe before it asked, but for little. Asked one by one, each question
 * wakes a thread here and one in the server, and on a busy host each of them waits for a processor. So a
 * round sends at its beginning, as one text, what the last round asked, and the answers are taken as the
 * questions come up. One that has changed is asked by itself, and what nobody asks any more is passed over.
 *
 * It belongs to one connection, and to the thread of its session. */
#ifndef MHA_DB_MYSQL_ROUND_H
#define MHA_DB_MYSQL_ROUND_H

#include <mysql.h>
#include <stdbool.h>
#include <stddef.h>

#define ROUND_QUESTIONS 24
#define ROUND_BYTES 12288

struct round_questions {
    unsigned count;
    size_t used;
    size_t begin[ROUND_QUESTIONS]; /* of each in `text`; they end with ';' */
    char text[ROUND_BYTES];
};

/* All 0: nothing was asked yet. */
struct round {
    bool allowed;                 /* the connection takes several statements at once */
    struct round_questions asked; /* in this round; what does not fit is asked by itself */
    struct round_questions sent;  /* at its beginning */
    unsigned next;                /* of those sent, the one whose answer comes next; sent.count: none */
};

/* Sends what the last round asked. A connection that is lost shows at the first question. */
void round_begin(struct round *round, MYSQL *mysql);
/* Whether `question` was sent; its answer is then the next one to take. */
bool round_has(struct round *round, MYSQL *mysql, const char *question);
/* It was asked and has an answer of rows: the next round asks it again. Never for what changes anything. */
void round_note(struct round *round, const char *question);
/* As mysql_read_query_result does, for that question. */
int round_read(struct round *round, MYSQL *mysql);
/* Before anything else is sent: takes the answers that are still to come. */
void round_end(struct round *round, MYSQL *mysql);
/* The connection is another one. */
void round_forget(struct round *round);

#endif
