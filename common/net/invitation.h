/* invitation.h - the code by which a new host is let in: how a person types it, and what both sides make of
 * it.
 *
 * 128 random bits, as seven groups of four characters: "k7m2-x04t-...". The alphabet has no i, l, o and u; an
 * l or an o that is typed is read as 1 or 0. Two of the 28 characters check the others, so that the group
 * with a typo can be named before any connection.
 *
 * On the wire it is a TLS identity and key of its own (net.h), both derived from the code by SHA-256: the
 * identity is seen by everyone on the way, and reveals nothing of the code. No cluster can have such a
 * name. */
#ifndef MHA_NET_INVITATION_H
#define MHA_NET_INVITATION_H

#include <stdbool.h>
#include <stdint.h>

#include "common/base/error.h"
#include "common/net/net.h"

#define INVITATION_BYTES 16
#define INVITATION_TEXT_BYTES 35 /* with its NUL */
#define INVITATION_IDENTITY "join/"
/* How the agents of all releases begin that refusal; a member that repeats its join looks for it. */
#define INVITATION_EXPIRED "this code was valid for 15 minutes and has expired"

enum error_code invitation_new(uint8_t code[INVITATION_BYTES], struct error *err);
void invitation_write(const uint8_t code[INVITATION_BYTES], char text[INVITATION_TEXT_BYTES]);
/* In any case of letters, with or without the dashes. ERR_INVALID: it has a typo; the text says where. */
enum error_code invitation_read(const char *text, uint8_t code[INVITATION_BYTES], struct error *err);
/* The one code in a file, in its proper form: it stands alone, or after "--code" in what `mhactl invite` printed.
 * `saved` has `size` bytes and a NUL. ERR_INVALID. */
enum error_code invitation_find(const char *saved, size_t size, char text[INVITATION_TEXT_BYTES],
                                struct error *err);
void invitation_derive(const uint8_t code[INVITATION_BYTES], char identity[NET_CLUSTER_BYTES],
                       uint8_t key[NET_KEY_BYTES]);
/* For a TLS identity that a peer presents. */
bool invitation_is_identity(const char *identity);

#endif
