/* sift.h - leaves out the pieces that are not ours and would decide what a chain is.
 *
 * A chain is made from names, which anybody who writes to the repository can choose. Reading every piece would take
 * hours, but a false name matters only at an end of a run, or where it has displaced another. */
#ifndef MHA_BACKUP_REPOSITORY_SIFT_H
#define MHA_BACKUP_REPOSITORY_SIFT_H

#include "backup/repository/repository.h"

/* As chain_select, for all of a line's pieces in line->pieces. Damaged ones in those places go too. */
enum error_code sift_chain(struct repository *repository, struct line *line, struct error *err);

#endif
