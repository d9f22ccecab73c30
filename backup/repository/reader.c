/* Reading pieces in order, and seeing that each continues the one before. */
#include <inttypes.h>
#include <stdlib.h>

#include "backup/repository/chain.h"
#include "backup/repository/fetcher.h"
#include "backup/repository/piece.h"
#include "common/base/io.h"

struct piece_reader {
    struct repository *repository;
    const struct line *line;
    size_t first;
    struct fetcher fetcher;
    struct position reached;
    uint64_t token;       /* of the piece that reached it */
    struct error failure; /* it is final */
};

static struct path name_piece(const void *context, size_t index, uint64_t *bytes)
{
    const struct piece_reader *reader = context;
    const struct piece_name *name = &reader->line->pieces[reader->first + index];

    *bytes = name->stored_bytes;
    return path_of_piece(reader->line->name, name);
}

struct piece_reader *piece_reader_new(struct repository *repository, const struct line *line, size_t first,
                                      size_t count)
{
    struct piece_reader *reader = calloc(1, sizeof *reader);

    if (!reader)
        return NULL;
    reader->repository = repository;
    reader->line = line;
    reader->first = first;
    reader->fetcher = (struct fetcher){&repository->storage, path_in_line(line->name, "log"), name_piece,
                                       reader, .count = count};
    return reader;
}

static enum error_code take_next_piece(struct piece_reader *reader, struct piece_head *head, int *plain,
                                       struct error *err)
{
    size_t index = reader->first + reader->fetcher.next;
    const struct piece_name *name = &reader->line->pieces[index];
    const char *root = reader->repository->storage.root.text;
    struct path path = path_of_piece(reader->line->name, name);
    bool follows = index > reader->first;
    enum error_code code;
    int packed;

    if (follows && chain_follows_gap(reader->line->pieces, index))
        return error_set(err, ERR_CORRUPT, "%s/%s: piece %" PRIu64 " is missing", root,
                         reader->fetcher.folder.text, name[-1].number + 1);
    code = fetcher_next(&reader->fetcher, &packed, err);
    if (code == ERR_OK)
        code = piece_unpack(reader->repository, path.text, packed, head, plain, err);
    io_close(&packed);
    TRY(code);
    if (follows && position_compare(&head->from, &reader->reached) != POSITION_EQUAL)
        return error_set(err, ERR_CORRUPT, "%s/%s does not begin where the piece before it ends", root,
                         path.text);
    if (reader->token && head->follows && head->follows != reader->token)
        return error_set(err, ERR_CORRUPT, "%s/%s is from a different writer than the piece before it", root,
                         path.text);
    reader->reached = head->to;
    reader->token = head->token;
    return ERR_OK;
}

enum error_code piece_reader_next(struct piece_reader *reader, struct piece_head *head, int *plain,
                                  struct error *err)
{
    *plain = -1;
    if (!reader->failure.code && reader->fetcher.next < reader->fetcher.count)
        reader->failure.code = take_next_piece(reader, head, plain, &reader->failure);
    if (!reader->failure.code)
        return ERR_OK;
    io_close(plain);
    return error_set(err, reader->failure.code, "%s", reader->failure.text);
}

void piece_reader_free(struct piece_reader *reader)
{
    if (reader)
        fetcher_stop(&reader->fetcher);
    free(reader);
}
