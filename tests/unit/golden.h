/* Compares a text with a golden file. MHA_UPDATE_GOLDEN=1 in the environment rewrites the file; read the
 * difference before you commit it. */
#ifndef MHA_UNIT_GOLDEN_H
#define MHA_UNIT_GOLDEN_H

#include <CUnit/Basic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

static inline void golden_compare(const char *folder, const char *name, const char *text)
{
    char path[256], *expected = NULL;
    size_t room = 0;
    ssize_t size;
    FILE *file;

    snprintf(path, sizeof path, "%s/%s", folder, name);
    if (getenv("MHA_UPDATE_GOLDEN")) {
        file = fopen(path, "we");
        CU_ASSERT_PTR_NOT_NULL_FATAL(file);
        fputs(text, file);
        fclose(file);
    }
    file = fopen(path, "re");
    size = file ? getdelim(&expected, &room, '\0', file) : 0;
    if (!file || strcmp(size > 0 ? expected : "", text) != 0) {
        fprintf(stderr, "%s differs; the text is now:\n%s", path, text);
        CU_FAIL("the output is not the expected one");
    }
    if (file)
        fclose(file);
    free(expected);
}

#endif
