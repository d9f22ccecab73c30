/* control_client.h - ask an agent (or an arbiter) through its control socket.
 *
 * The protocol is proto/control.proto: a frame is a u32 big-endian length (1 .. CONTROL_FRAME_BYTES_MAX) and
 * then that many bytes, one ControlRequest there, one ControlReply back, one request at a time.
 *
 * All calls block, each no longer than its own deadline. A connection is used by one thread at a time. After
 * a failed control_client_ask the connection is of no further use: close it and connect again. Every error
 * text is a sentence for a person: what, why, remedy.
 *
 *     struct control_client *connection;
 *     Mha__ControlReply *reply;
 *     if (control_client_connect(CONTROL_SOCKET, 5000, &connection, &err) != ERR_OK)
 *         ...
 *     if (control_client_ask(connection, &request, 5000, &reply, &err) == ERR_OK) {
 *         ...
 *         control_client_reply_free(reply);
 *     }
 *     control_client_close(connection);
 */
#ifndef MHA_NET_CONTROL_CLIENT_H
#define MHA_NET_CONTROL_CLIENT_H

#include <stdint.h>

#include "common/base/error.h"
#include "control.pb-c.h"

#define CONTROL_SOCKET "/run/mha4rdb/agent.sock"
#define CONTROL_ARBITER_SOCKET "/run/mha4rdb/arbiter.sock"
#define CONTROL_FRAME_BYTES_MAX (1024 * 1024)
#define CONTROL_TIMEOUT_MS_MAX (24u * 60 * 60 * 1000)

struct control_client;

/* ERR_INVALID: a path that cannot be a socket's name. ERR_IO: no such socket, nobody listens, no permission.
 * ERR_TIMEOUT, ERR_NO_MEMORY. On success *out is the caller's, until control_client_close. */
enum error_code control_client_connect(const char *socket_path, uint32_t timeout_ms,
                                       struct control_client **out, struct error *err);
void control_client_close(struct control_client *connection); /* NULL is allowed */

/* Sends `request` and waits for its reply. ERR_OK says only that a reply came: look at reply->error, which is
 * "" when the request was carried out. *reply is the caller's, until control_client_reply_free; NULL after an
 * error. ERR_TIMEOUT: no whole reply in time; a command may have been carried out all the same. ERR_IO: the
 * connection broke. ERR_INVALID: what came back is not a ControlReply, or the request is too large.
 * ERR_NO_MEMORY. */
enum error_code control_client_ask(struct control_client *connection, const Mha__ControlRequest *request,
                                   uint32_t timeout_ms, Mha__ControlReply **reply, struct error *err);
void control_client_reply_free(Mha__ControlReply *reply); /* NULL is allowed */
/* Likewise, at a socket that takes other messages. *reply is of that `type`, and the caller's. */
enum error_code control_client_exchange(struct control_client *connection, const ProtobufCMessage *request,
                                        const ProtobufCMessageDescriptor *type, uint32_t timeout_ms,
                                        ProtobufCMessage **reply, struct error *err);

/* Connects, asks and closes. */
enum error_code control_client_ask_once(const char *socket_path, const Mha__ControlRequest *request,
                                        uint32_t timeout_ms, Mha__ControlReply **reply, struct error *err);
/* For ControlRequest.by. Behind sudo it is the person who typed the command. */
const char *control_client_user(void);

#endif
