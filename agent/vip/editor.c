#include "agent/vip/editor.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "common/base/io.h"
#include "common/base/loop.h"

#define PACKET_BYTES_MAX 4096 /* vipd.proto */
#define NO_ANSWER "mha4rdb-vip@.service exited without a response; see journalctl -u 'mha4rdb-vip@*'"

static void set_answer(struct vip_editor *editor, const char *text)
{
    snprintf(editor->text, sizeof editor->text, "%s", text);
    editor->answer = editor->text;
    event_active(editor->wake, EV_TIMEOUT, 0);
}

static void on_readable(evutil_socket_t fd, short what, void *context)
{
    uint8_t packet[PACKET_BYTES_MAX];
    ssize_t size = recv(fd, packet, sizeof packet, MSG_DONTWAIT);
    Mha__VipEdited *reply = size > 0 ? mha__vip_edited__unpack(NULL, (size_t)size, packet) : NULL;

    (void)what;
    set_answer(context, reply && (reply->ok || reply->error[0]) ? reply->error : NO_ANSWER);
    mha__vip_edited__free_unpacked(reply, NULL);
}

static void send_edit(struct vip_editor *editor, const Mha__VipEdit *edit)
{
    uint8_t packet[PACKET_BYTES_MAX];

    editor->answer = NULL;
    if (mha__vip_edit__get_packed_size(edit) > sizeof packet ||
        send(event_get_fd(editor->readable), packet, mha__vip_edit__pack(edit, packet), MSG_NOSIGNAL) < 0 ||
        event_add(editor->readable, NULL) < 0)
        set_answer(editor, NO_ANSWER);
}

void vip_editor_check(struct vip_editor *editor, const char *path, const Mha__VipEdit *edit,
                      struct event *wake)
{
    char why[sizeof editor->text];
    int fd;

    vip_editor_close(editor);
    editor->wake = wake;
    fd = io_connect(path, SOCK_SEQPACKET);
    if (fd >= 0 && (editor->readable = event_new(event_get_base(wake), fd, EV_READ, on_readable, editor))) {
        send_edit(editor, edit);
        return;
    }
    snprintf(why, sizeof why,
             "%s cannot be reached: %s. Unless it is masked, mha4rdb-vip.socket starts with mha4rdb-vipd "
             "0.3.0 or later: systemctl restart mha4rdb-vipd",
             path, strerror(errno));
    io_close(&fd);
    set_answer(editor, why);
}

void vip_editor_save(struct vip_editor *editor, bool restart)
{
    Mha__VipEdit edit = MHA__VIP_EDIT__INIT;

    edit.save = true;
    edit.restart = restart;
    send_edit(editor, &edit);
}

void vip_editor_close(struct vip_editor *editor)
{
    int fd = editor->readable ? event_get_fd(editor->readable) : -1;

    loop_free_event(&editor->readable);
    io_close(&fd);
    editor->answer = NULL;
}
