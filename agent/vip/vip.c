#include "agent/vip/vip.h"

#include <assert.h>
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/un.h>

#include "common/base/clock.h"
#include "common/base/io.h"
#include "common/base/log.h"
#include "common/base/loop.h"
#include "common/base/message.h"
#include "common/base/timer.h"
#include "vipd.pb-c.h"

#define PACKET_BYTES_MAX 4096 /* vipd.proto */
#define BACKOFF_FIRST_MS 20
#define BACKOFF_MAX_MS 1000
#define PACKETS_AT_ONCE 16

enum wanted { WANT_NOTHING, WANT_LEASE, WANT_RELEASE };

struct vip {
    struct event_base *base;
    char address[VIP_ADDRESS_BYTES];
    char socket_path[sizeof((struct sockaddr_un *)NULL)->sun_path];
    struct vip_callbacks callbacks;
    void *context;

    int fd; /* -1: not connected */
    struct event *readable;
    struct timer *timer;    /* the next dial, or the end of the timeout for an unanswered request */
    struct event *announce; /* tells of a changed state, from the loop */
    unsigned backoff_ms;

    enum wanted wanted;
    uint64_t wanted_epoch;
    uint64_t wanted_deadline_us;
    unsigned members_heard;
    bool wanted_sent;   /* on this connection */
    uint64_t wanted_id; /* of the request that carried it */
    bool wanted_answered;
    /* vipd may have a lease, of this agent or of one before it. Not after its last word, until another one is
     * sent. */
    bool leased;

    uint64_t last_id;     /* of the last request */
    uint64_t answered_id; /* of the last that was answered on this connection */

    struct vip_state state;
    struct vip_state told; /* what the callback saw last */
};

static void note_change(struct vip *vip)
{
    struct vip_state now = vip->state;

    now.deadline_us = vip->told.deadline_us;
    if (memcmp(&now, &vip->told, sizeof now) != 0)
        event_active(vip->announce, EV_TIMEOUT, 0);
}

static void on_announce(evutil_socket_t fd, short what, void *context)
{
    struct vip *vip = context;

    (void)fd;
    (void)what;
    vip->told = vip->state;
    vip->callbacks.changed(vip->context, &vip->told);
}

static void arm_timer(struct vip *vip, unsigned ms)
{
    timer_set(vip->timer, clock_now_us() + MS_TO_US(ms));
}

/* vip_state is compared as a whole: text fields are zero to their ends. */
static void set_text(char text[VIP_TEXT_BYTES], const char *value)
{
    memset(text, 0, VIP_TEXT_BYTES);
    snprintf(text, VIP_TEXT_BYTES, "%s", value);
}

/* Logged once for each new reason. */
static void set_unconnected(struct vip *vip, const char *reason)
{
    if (vip->state.connected || strcmp(vip->state.reason, reason) != 0)
        log_warning("vip %s: %s", vip->address, reason);
    vip->state.connected = false;
    set_text(vip->state.reason, reason);
    note_change(vip);
}

static void dial_later(struct vip *vip)
{
    arm_timer(vip, vip->backoff_ms);
    vip->backoff_ms = vip->backoff_ms * 2 < BACKOFF_MAX_MS ? vip->backoff_ms * 2 : BACKOFF_MAX_MS;
}

static void disconnect_from_vipd(struct vip *vip, const char *reason)
{
    loop_free_event(&vip->readable);
    io_close(&vip->fd);
    vip->wanted_sent = false;
    set_unconnected(vip, reason);
    dial_later(vip);
}

/* false: there is no connection, or vipd does not read: the request is resent at its next answer. */
static bool send_request(struct vip *vip, const ProtobufCMessage *body)
{
    Mha__VipRequest request = MHA__VIP_REQUEST__INIT;
    uint8_t packet[PACKET_BYTES_MAX];
    size_t size;

    if (vip->fd < 0)
        return false;
    request.id = vip->last_id + 1;
    message_set_body(&request.base, body);
    size = mha__vip_request__get_packed_size(&request);
    assert(size <= sizeof packet);
    mha__vip_request__pack(&request, packet);
    if (send(vip->fd, packet, size, MSG_DONTWAIT | MSG_NOSIGNAL) < 0)
        return false; /* a broken connection is seen by its reader */
    if (vip->answered_id == vip->last_id)
        arm_timer(vip, VIP_SILENCE_MS);
    vip->last_id++;
    return true;
}

static void send_query(struct vip *vip)
{
    Mha__VipQuery query = MHA__VIP_QUERY__INIT;

    query.address = vip->address;
    send_request(vip, &query.base);
}

static bool send_lease(struct vip *vip)
{
    Mha__VipLease lease = MHA__VIP_LEASE__INIT;

    lease.address = vip->address;
    lease.epoch = vip->wanted_epoch;
    lease.deadline_us = vip->wanted_deadline_us;
    lease.members_heard = vip->members_heard;
    if (!send_request(vip, &lease.base))
        return false;
    vip->leased = true;
    return true;
}

static bool send_release(struct vip *vip)
{
    Mha__VipRelease release = MHA__VIP_RELEASE__INIT;

    release.address = vip->address;
    release.epoch = vip->wanted_epoch;
    return send_request(vip, &release.base);
}

static void send_wanted(struct vip *vip)
{
    vip->wanted_answered = false;
    if (vip->wanted == WANT_LEASE)
        vip->wanted_sent = vip->wanted_deadline_us <= clock_now_us() || send_lease(vip);
    else if (vip->wanted == WANT_RELEASE)
        vip->wanted_sent = send_release(vip);
    else
        vip->wanted_sent = true;
    vip->wanted_id = vip->last_id;
}

/* Neither the address is there nor a lease of it, and none is on its way. */
static void note_release(struct vip *vip)
{
    struct vip_state *state = &vip->state;
    bool confirmed = vip->wanted_sent && vip->wanted_answered && state->deadline_us == 0;

    if (vip->wanted == WANT_RELEASE && (confirmed || !vip->leased) && !state->held &&
        state->released_epoch < vip->wanted_epoch)
        state->released_epoch = vip->wanted_epoch;
}

static void on_last_word(struct vip *vip)
{
    vip->state.held = false;
    vip->state.deadline_us = 0;
    vip->leased = false;
    note_release(vip);
    /* At once: a lease that is sent here now would be read by nobody, and count as one. */
    disconnect_from_vipd(vip, "mha4rdb-vipd was stopped, and has removed the virtual IP");
}

static void on_state(struct vip *vip, const Mha__VipState *message)
{
    struct vip_state *state = &vip->state;

    if (!state->connected)
        log_info("vip %s: vipd responds", vip->address);
    state->connected = true;
    set_text(state->reason, "");
    state->held = message->held;
    state->epoch = message->epoch;
    state->deadline_us = message->deadline_us;
    state->link_up = message->link_up;
    state->conflict = message->conflict;
    state->helper_lost = message->helper_lost;
    set_text(state->trouble, message->trouble);
    memset(state->interface, 0, sizeof state->interface);
    snprintf(state->interface, sizeof state->interface, "%s", message->interface);
    state->prefix_length = message->prefix_length;

    vip->backoff_ms = BACKOFF_FIRST_MS;
    if (message->id > vip->answered_id && message->id <= vip->last_id) {
        vip->answered_id = message->id;
        /* Each answer is a sign of life: it restarts the timeout for the next request. */
        if (vip->answered_id == vip->last_id)
            timer_set(vip->timer, 0);
        else
            arm_timer(vip, VIP_SILENCE_MS);
    }
    if (!vip->wanted_sent)
        send_wanted(vip);
    else if (message->id >= vip->wanted_id && message->id != 0)
        vip->wanted_answered = true;
    note_release(vip);
}

/* false: it was the last one on this connection, which is closed. */
static bool take_message(struct vip *vip, const Mha__VipState *message)
{
    if (strcmp(message->address, vip->address) != 0)
        return true; /* vipd tells everyone of all its addresses */
    if (message->last && !message->held && message->deadline_us == 0) {
        on_last_word(vip);
        return false;
    }
    on_state(vip, message);
    return true;
}

static void on_readable(evutil_socket_t fd, short what, void *context)
{
    struct vip *vip = context;
    bool reset = false;

    (void)what;
    for (unsigned i = 0; i < PACKETS_AT_ONCE; i++) {
        uint8_t packet[PACKET_BYTES_MAX];
        ssize_t size = recv(fd, packet, sizeof packet, MSG_DONTWAIT);
        Mha__VipState *message;
        bool connected;

        if (size < 0 && (errno == EAGAIN || errno == EINTR))
            break;
        /* It has closed without reading all of ours. The kernel tells that once, before what it said last. */
        if (size < 0 && errno == ECONNRESET && !reset) {
            reset = true;
            continue;
        }
        if (size <= 0) {
            disconnect_from_vipd(
                vip, vip->answered_id ? "mha4rdb-vipd has closed the connection; see its log"
                     : strchr(vip->address, ':')
                         ? "mha4rdb-vipd refuses this agent; restart it if it is too old for IPv6, or "
                           "make this user its peer_user"
                         : "mha4rdb-vipd refuses this agent; make this user its peer_user");
            return;
        }
        message = mha__vip_state__unpack(NULL, (size_t)size, packet);
        if (!message) {
            disconnect_from_vipd(
                vip, "the response of mha4rdb-vipd cannot be read; is it the same version as the agent?");
            return;
        }
        connected = take_message(vip, message);
        mha__vip_state__free_unpacked(message, NULL);
        if (!connected)
            return;
    }
    note_change(vip);
}

static void fail_to_dial(struct vip *vip, int why)
{
    char reason[VIP_TEXT_BYTES + sizeof vip->socket_path];

    snprintf(reason, sizeof reason, "mha4rdb-vipd cannot be reached at %s: %s; %s", vip->socket_path,
             strerror(why), why == EACCES ? "make this user its peer_user" : "is it running?");
    disconnect_from_vipd(vip, reason);
}

static void dial_vipd(struct vip *vip)
{
    vip->fd = io_connect(vip->socket_path, SOCK_SEQPACKET);
    if (vip->fd < 0) {
        fail_to_dial(vip, errno);
        return;
    }
    vip->readable = event_new(vip->base, vip->fd, EV_READ | EV_PERSIST, on_readable, vip);
    if (!vip->readable || event_add(vip->readable, NULL) < 0) {
        fail_to_dial(vip, ENOMEM);
        return;
    }
    vip->last_id = 0;
    vip->answered_id = 0;
    send_query(vip);
    send_wanted(vip);
}

static void on_timer(void *context)
{
    struct vip *vip = context;

    if (vip->fd < 0)
        dial_vipd(vip);
    else
        set_unconnected(vip, VIP_SILENT "; is it stopped?");
}

enum error_code vip_new(struct event_base *base, const char *socket_path, const char *address,
                        const struct vip_callbacks *callbacks, void *context, struct vip **out,
                        struct error *err)
{
    struct vip *vip;

    if (strlen(socket_path) >= sizeof vip->socket_path || strlen(address) >= sizeof vip->address)
        return error_set(err, ERR_INVALID, "vip: \"%s\" or \"%s\" is too long; shorten it", socket_path,
                         address);
    vip = calloc(1, sizeof *vip);
    if (!vip)
        return error_set(err, ERR_NO_MEMORY, "no memory for the connection to mha4rdb-vipd");
    vip->base = base;
    vip->callbacks = *callbacks;
    vip->context = context;
    vip->fd = -1;
    vip->leased = true;
    vip->backoff_ms = BACKOFF_FIRST_MS;
    memcpy(vip->socket_path, socket_path, strlen(socket_path) + 1);
    memcpy(vip->address, address, strlen(address) + 1);
    vip->timer = timer_new(base, on_timer, vip);
    vip->announce = event_new(base, -1, 0, on_announce, vip);
    if (!vip->timer || !vip->announce) {
        vip_free(vip);
        return error_set(err, ERR_NO_MEMORY, "no memory for the connection to mha4rdb-vipd");
    }
    set_text(vip->state.reason, "mha4rdb-vipd has not responded yet");
    vip->told = vip->state;
    dial_vipd(vip);
    *out = vip;
    return ERR_OK;
}

void vip_free(struct vip *vip)
{
    if (!vip)
        return;
    loop_free_event(&vip->readable);
    timer_free(vip->timer);
    loop_free_event(&vip->announce);
    io_close(&vip->fd);
    free(vip);
}

/* This very lease was sent, and is not answered yet, or vipd says that it holds. */
static bool is_granted(const struct vip *vip, uint64_t epoch, uint64_t deadline_us)
{
    return vip->wanted == WANT_LEASE && vip->wanted_epoch == epoch &&
           vip->wanted_deadline_us == deadline_us && vip->wanted_sent &&
           (!vip->wanted_answered || (vip->state.epoch == epoch && vip->state.deadline_us == deadline_us));
}

void vip_set_members_heard(struct vip *vip, unsigned count)
{
    vip->members_heard = count;
}

void vip_lease(struct vip *vip, uint64_t epoch, uint64_t deadline_us)
{
    if (is_granted(vip, epoch, deadline_us))
        return;
    vip->wanted = WANT_LEASE;
    vip->wanted_epoch = epoch;
    vip->wanted_deadline_us = deadline_us;
    if (vip->state.released_epoch >= epoch) {
        vip->state.released_epoch = epoch > 0 ? epoch - 1 : 0;
        note_change(vip);
    }
    send_wanted(vip);
}

void vip_release(struct vip *vip, uint64_t epoch)
{
    if (vip->wanted == WANT_RELEASE && vip->wanted_epoch == epoch && vip->wanted_sent)
        return;
    vip->wanted = WANT_RELEASE;
    vip->wanted_epoch = epoch;
    send_wanted(vip);
    note_release(vip);
    note_change(vip);
}

void vip_set_address(struct vip *vip, const char *address)
{
    loop_free_event(&vip->readable);
    io_close(&vip->fd);
    snprintf(vip->address, sizeof vip->address, "%s", address);
    vip->state.connected = false;
    set_text(vip->state.reason, "mha4rdb-vipd has not responded yet");
    set_text(vip->state.trouble, "");
    vip->backoff_ms = BACKOFF_FIRST_MS;
    dial_vipd(vip);
}

void vip_ask(struct vip *vip)
{
    if (vip->answered_id == vip->last_id)
        send_query(vip);
}

const struct vip_state *vip_get_state(const struct vip *vip)
{
    return &vip->state;
}
