/* control.h - the server of a control socket: a unix stream socket, one request and one reply at a time per
 * client.
 *
 * Frames as between members: u32 big-endian length, then that many bytes; the bytes are the owner's
 * (ControlRequest and ControlReply of control.proto). The socket is made with mode 0660, so that its
 * directory and its group decide who may ask. A client that says nothing for CONTROL_IDLE_MS is closed, but
 * not while its request is answered; of more than CONTROL_CLIENTS_MAX clients the newest is refused.
 *
 * A public socket (control_new_public) has mode 0666: every user of the host may ask, so its owner answers
 * nothing there that changes anything. One user has CONTROL_CLIENTS_OF_USER_MAX clients at most, and so keeps
 * no other user out. A shared socket (control_new_shared) is for one program that asks for many others: it
 * has CONTROL_SHARED_CLIENTS_MAX, and mode 0660 as the rest.
 *
 * A reply may be given inside the handler or any time later; requests of one client wait for it, in order. */
#ifndef MHA_NET_CONTROL_H
#define MHA_NET_CONTROL_H

#include <event2/event.h>
#include <protobuf-c/protobuf-c.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <sys/types.h>

#include "common/base/error.h"

#define CONTROL_CLIENTS_MAX 16
#define CONTROL_PUBLIC_CLIENTS_MAX 32
#define CONTROL_CLIENTS_OF_USER_MAX 8 /* in a pod, all our programs are one user */
#define CONTROL_SHARED_CLIENTS_MAX 64
#define CONTROL_IDLE_MS 30000
#define CONTROL_REQUEST_BYTES_MAX (64 * 1024)
#define CONTROL_REPLY_BYTES_MAX (1024 * 1024)

struct control;
struct control_request; /* one that waits for its reply */

/* `data` is valid until this returns. Each request is answered with control_reply exactly once. */
typedef void (*control_handler)(void *context, struct control_request *request, const uint8_t *data,
                                size_t size);

/* Makes the socket; a dead one that an earlier run left is replaced. ERR_BUSY: a living process serves it.
 * ERR_INVALID: the path is too long, or something that is no socket. ERR_IO. */
enum error_code control_new(struct event_base *base, const char *path, control_handler handler, void *context,
                            struct control **out, struct error *err);
enum error_code control_new_public(struct event_base *base, const char *path, control_handler handler,
                                   void *context, struct control **out, struct error *err);
enum error_code control_new_shared(struct event_base *base, const char *path, control_handler handler,
                                   void *context, struct control **out, struct error *err);
/* Ends `request`, also when its client has gone or the server was freed meanwhile. A reply above
 * CONTROL_REPLY_BYTES_MAX is a bug of the caller: the client is closed, and it is logged. */
void control_reply(struct control_request *request, const void *data, size_t size);
/* The same for a message, which loses its private text (private.h) unless control_request_reveal was called.
 * Without memory the reply is empty, and the client sees its connection end. */
void control_reply_message(struct control_request *request, const ProtobufCMessage *message);
void control_reply_packed(struct control_request *request, const ProtobufCMessageDescriptor *type,
                          const uint8_t *bytes, size_t size);
/* Whoever asks is an admin. */
void control_request_reveal(struct control_request *request);
/* The user id of the process that asks, according to the kernel; (uid_t)-1: it has gone. */
uid_t control_request_uid(const struct control_request *request);
/* A text of the owner's about a request, copied and kept until the reply. false: no memory. */
bool control_request_set_note(struct control_request *request, const char *note);
const char *control_request_note(const struct control_request *request); /* "": none */
/* Removes the socket and closes all clients. Requests under way still end with control_reply. */
void control_free(struct control *control);

#endif
