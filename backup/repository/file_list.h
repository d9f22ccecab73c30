/* file_list.h - the files of a copy that is stored by blocks. Pure.
 *
 * As text, each has a line "f KEY SIZE MODE PATH", and each folder one with "d". PATH begins with its stream's name,
 * and has \xHH for all but printable ASCII. KEY stands for the file in extents (extents.h): it depends on the name
 * under which the file arrived, so a later copy compares like with like. */
#ifndef MHA_BACKUP_REPOSITORY_FILE_LIST_H
#define MHA_BACKUP_REPOSITORY_FILE_LIST_H

#include "backup/repository/extents.h"
#include "common/base/text.h"

struct listed_file {
    char *path;
    enum { LISTED_NOTHING, LISTED_FILE = 'f', LISTED_FOLDER = 'd' } type;
    struct file_key key;
    uint64_t size;
    unsigned mode;
    bool is_open;      /* more of it may arrive */
    unsigned arrivals; /* under this path */
};

/* Zeroed at first. */
struct file_list {
    void *tree;
};

/* The entry for that path, which lasts as long as the list; a new one is LISTED_NOTHING. ERR_INVALID: the path leads
 * out of its stream. */
enum error_code file_list_enter(struct file_list *list, const char *stream, const char *path,
                                struct listed_file **out, struct error *err);
/* Makes it an empty file, with a key that no other in the list has had. */
enum error_code file_list_begin(struct listed_file *file, unsigned mode, struct error *err);
void file_list_move(struct listed_file *from, struct listed_file *to);
/* A folder comes before what is in it. */
void file_list_format(const struct file_list *list, struct text *out);
void file_list_free(struct file_list *list);

/* Takes the first line off *text, which it overwrites; out->path points into it. ERR_CORRUPT. */
enum error_code file_list_parse_line(char **text, struct listed_file *out, struct error *err);

#endif
