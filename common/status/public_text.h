/* public_text.h - a repository's name or a tool's message, made fit for everybody who may read the status. */
#ifndef MHA_STATUS_PUBLIC_TEXT_H
#define MHA_STATUS_PUBLIC_TEXT_H

#include <stddef.h>

/* One line, cut between UTF-8 characters. "***" replaces a URL's user and password, and the values of
 * parameters that may be credentials, in a URL or an rclone connection string. `size` is at least 1. */
void public_text(const char *text, char *out, size_t size);

#endif
