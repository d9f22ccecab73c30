/* The commands of mhactl that change this host's configuration, in a mount namespace with its own /etc. */
#include <arpa/inet.h>
#include <pthread.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/un.h>
#include <unistd.h>

#include "client/ctl/verbs.h"
#include "client/setup/host/files.h"
#include "client_situation.h"
#include "mounts.h"

#define AGENT_SOCKET "/etc/agent.sock"
#define OLD_FILE "cluster = \"shop\";\nnodes = (\n    { name = \"old\"; address = \"192.0.2.1:7420\"; }\n);\n"

static struct situation it;
static char complaint[1024];

/* Returns the exit status; what went to standard error is in `complaint`. */
static enum ctl_exit mhactl(int argc, char **argv)
{
    struct ctl ctl = {.socket = AGENT_SOCKET, .timeout_ms = 60000, .out = stdout};
    enum ctl_exit result;

    memset(complaint, 0, sizeof complaint);
    ctl.err = fmemopen(complaint, sizeof complaint - 1, "w");
    result = ctl_run(&ctl, argc, argv);
    fclose(ctl.err);
    return result;
}

/* An agent that responds to one request with the status of `it`. */
static void *serve_status(void *listener)
{
    static uint8_t data[16384];
    Mha__ControlReply reply = MHA__CONTROL_REPLY__INIT;
    int fd = accept(*(int *)listener, NULL, NULL);
    uint32_t length;

    shutdown(*(int *)listener, SHUT_RDWR); /* or a second request would wait for its timeout */
    reply.status = &it.status;
    if (recv(fd, &length, sizeof length, MSG_WAITALL) == sizeof length &&
        recv(fd, data, ntohl(length), MSG_WAITALL) >= 0) {
        length = htonl((uint32_t)mha__control_reply__pack(&reply, data));
        send(fd, &length, sizeof length, MSG_NOSIGNAL);
        send(fd, data, ntohl(length), MSG_NOSIGNAL);
    }
    close(fd);
    return NULL;
}

/* The same, while that agent runs. */
static enum ctl_exit with_agent(int argc, char **argv)
{
    struct sockaddr_un address = {.sun_family = AF_UNIX, .sun_path = AGENT_SOCKET};
    int listener = socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0);
    enum ctl_exit result;
    pthread_t agent;

    CU_ASSERT_EQUAL_FATAL(bind(listener, (struct sockaddr *)&address, sizeof address), 0);
    CU_ASSERT_EQUAL_FATAL(listen(listener, 1), 0);
    CU_ASSERT_EQUAL_FATAL(pthread_create(&agent, NULL, serve_status, &listener), 0);
    result = mhactl(argc, argv);
    pthread_join(agent, NULL);
    close(listener);
    unlink(AGENT_SOCKET);
    return result;
}

/* Only dry runs: the services of the machine that runs the test are real. */
static void leave_removed_beside_an_agent(void)
{
    char *arguments[] = {s("leave"), s("--removed"), s("--dry-run")};

    write_file(FILES_AGENT, OLD_FILE);
    write_file(FILES_ARBITER, "clusters = ( { cluster = \"other\"; } );\n");
    CU_ASSERT_EQUAL(mhactl(3, arguments), CTL_REFUSED);
    make_healthy(&it);
    CU_ASSERT_EQUAL(with_agent(3, arguments), CTL_REFUSED);
    CU_ASSERT_PTR_NOT_NULL(strstr(complaint, "two writable servers"));
    CU_ASSERT_PTR_NOT_NULL(strstr(complaint, "mhactl leave --cluster other --removed"));
    it.status.removed = s("removed");
    with_agent(3, arguments); /* it goes on to look for the server, and there may be none */
    CU_ASSERT_PTR_NULL(strstr(complaint, "two writable servers"));
    unlink(FILES_AGENT);
    CU_ASSERT_EQUAL(mhactl(3, arguments), CTL_OK);
    unlink(FILES_ARBITER);
}

/* `reason`: part of the reason why the file stays as it is; NULL: the members are written. */
static void check_save(const char *reason)
{
    struct text file = {0};

    write_file(FILES_AGENT, OLD_FILE);
    CU_ASSERT_EQUAL(with_agent(2, (char *[]){s("member"), s("save")}), CTL_OK);
    CU_ASSERT_EQUAL_FATAL(file_read(FILES_AGENT, &file, NULL), ERR_OK);
    if (reason) {
        CU_ASSERT_PTR_NOT_NULL(strstr(complaint, reason));
        CU_ASSERT_STRING_EQUAL(file.data, OLD_FILE);
    } else {
        CU_ASSERT(strstr(file.data, "\"db2\"") && !strstr(file.data, "\"old\""));
    }
    text_free(&file);
    unlink(FILES_AGENT);
}

static void save_says_why_it_writes_nothing(void)
{
    make_healthy(&it);
    check_save(NULL);
    it.status.n_nodes = 2;
    check_save("cannot list two members");
    make_healthy(&it);
    it.node[1].voter = false;
    check_save("vote");
    make_healthy(&it);
    it.status.formed = false;
    check_save("not a member");
    mhactl(2, (char *[]){s("member"), s("save")});
    CU_ASSERT_PTR_NOT_NULL(strstr(complaint, "no readable agent.conf"));
}

int main(void)
{
    CU_pSuite suite;

    if (!mounts_make_private() || !mount_empty("/etc") || mkdir(FILES_CONFIGURATION, 0755) != 0) {
        puts("skipped: no /etc of its own; it needs root, or user namespaces");
        return 0;
    }
    CU_initialize_registry();
    suite = CU_add_suite("host files", NULL, NULL);
    CU_add_test(suite, "leave --removed beside an agent", leave_removed_beside_an_agent);
    CU_add_test(suite, "member save says why it writes nothing", save_says_why_it_writes_nothing);
    CU_basic_set_mode(CU_BRM_VERBOSE);
    CU_basic_run_tests();
    return CU_get_number_of_failures() ? 1 : 0;
}
