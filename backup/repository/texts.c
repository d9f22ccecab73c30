/* The README and the script, which are there for whoever has lost everything else. Nothing here relies on them. */
#include <stdlib.h>
#include <string.h>

#include "backup/repository/internal.h"

static const char readme_text[] = {
#embed "README.in" suffix(, )
    0};
static const char script_text[] = {
#embed "restore-by-hand.sh" suffix(, )
    0};

static const struct {
    const char *file, *text;
} texts[] = {{"README", readme_text}, {"restore-by-hand.sh", script_text}};

enum error_code repository_put_texts(struct repository *repository, struct error *err)
{
    bool differed;

    if (repository->storage.settings->add_only)
        return repository_correct_texts(repository, &differed, err);
    for (size_t i = 0; i < sizeof texts / sizeof *texts; i++)
        TRY(storage_put_text(&repository->storage, texts[i].file, texts[i].text, err));
    return ERR_OK;
}

enum error_code repository_correct_texts(struct repository *repository, bool *differed, struct error *err)
{
    *differed = false;
    for (size_t i = 0; i < sizeof texts / sizeof *texts; i++) {
        char *stored;
        enum error_code code = storage_get_text(&repository->storage, texts[i].file, &stored, err);
        bool same =
            code == ERR_OK && (repository->storage.settings->add_only || strcmp(stored, texts[i].text) == 0);

        free(stored);
        if (code != ERR_OK && code != ERR_CORRUPT)
            return code;
        *differed |= code == ERR_OK && !same;
        if (!same)
            TRY(storage_put_text(&repository->storage, texts[i].file, texts[i].text, err));
    }
    return ERR_OK;
}
