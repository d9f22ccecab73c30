/* private.h - text that can hold rows or passwords, and is for admins only. Pure.
 *
 * Whoever takes such text from a server or a tool wraps it in PRIVATE(), after what everybody may know: the error's
 * number and place. The marks are part of the text, so they go wherever it is copied, and one that is cut off at
 * either end hides more, not less. Admins and the journal get the text with its marks. It is taken out where a
 * message leaves them: a control socket (control.h), the replicated logs, and what goes to Kubernetes. */
#ifndef MHA_BASE_PRIVATE_H
#define MHA_BASE_PRIVATE_H

#include <stdbool.h>
#include <stddef.h>

/* One line between the marks, cut to fit; "" stays "". It lasts as long as SPRINTF's. */
#define PRIVATE(text) private_mark((char[PRIVATE_BYTES]){0}, text)
#define PRIVATE_BYTES 400
const char *private_mark(char out[PRIVATE_BYTES], const char *text);
/* For what a server logged as it failed. A complaint about a setting stays public: that is before it reads any data. */
#define PRIVATE_LOG(text) private_mark_log((char[PRIVATE_BYTES]){0}, text)
const char *private_mark_log(char out[PRIVATE_BYTES], const char *text);

/* Takes all private text out, in place. If that named a well-known cause, such as a full disk, the cause stays.
 * Releases up to 0.3.0 had no marks: what follows their words for a server's text goes too. */
void private_hide(char *text);
/* Whether private_hide would find something in these bytes, or right at `at`. */
bool private_is_in(const void *bytes, size_t size);
bool private_begins_here(const char *at);

#endif
