#include "client/lib/endpoint.h"

#include <netdb.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/un.h>

#include "client/lib/key.h"

#define UNIX "unix:"
#define HOST_BYTES 256

static int add_socket(const char *text, struct endpoints *out, struct why *why)
{
    struct sockaddr_un address = {.sun_family = AF_UNIX};
    struct endpoint *item = &out->items[out->count];

    item->name = text + strlen(UNIX);
    if (item->name[0] != '/' || strlen(item->name) >= sizeof address.sun_path)
        return why_set(why, MHA4RDB_EINVAL,
                       "the endpoint \"%s\" needs an absolute path of at most %zu characters", text,
                       sizeof address.sun_path - 1);
    memcpy(address.sun_path, item->name, strlen(item->name));
    memcpy(&item->address, &address, sizeof address);
    item->address_size = sizeof address;
    out->count++;
    return 0;
}

/* false: it is neither "host" nor "host:port", with an IPv6 address in brackets. */
static bool split_address(const char *text, char host[HOST_BYTES], unsigned long *port)
{
    bool bracket = text[0] == '[';
    size_t length = strcspn(text + bracket, bracket ? "]" : ":/");
    const char *rest = text + bracket + length;

    if (length == 0 || length >= HOST_BYTES || (bracket && *rest++ != ']'))
        return false;
    snprintf(host, HOST_BYTES, "%.*s", (int)length, text + bracket);
    *port = CLIENT_KEY_PORT;
    if (!*rest)
        return true;
    if (*rest++ != ':' || rest[strspn(rest, "0123456789")])
        return false;
    *port = strtoul(rest, NULL, 10);
    return *port >= 1 && *port <= 65535;
}

/* A name that is not found keeps its place, and is named when its turn comes: the others may do. */
static void add_addresses(const char *text, const char *host, unsigned long port, struct endpoints *out,
                          struct why *why)
{
    struct addrinfo hints = {.ai_socktype = SOCK_STREAM, .ai_flags = AI_NUMERICSERV}, *found;
    unsigned most = out->count + ENDPOINT_ADDRESSES_MAX;
    char service[24];
    int failed;

    snprintf(service, sizeof service, "%lu", port);
    failed = getaddrinfo(host, service, &hints, &found);
    if (failed) {
        why_set(why, MHA4RDB_EIO, "cannot resolve %s: %s; correct the name, or use the host's address", host,
                gai_strerror(failed));
        out->items[out->count++] = (struct endpoint){.name = text, .key = out->key};
        return;
    }
    for (const struct addrinfo *it = found; it && out->count < most; it = it->ai_next) {
        struct endpoint *item = &out->items[out->count++];

        *item = (struct endpoint){.name = text, .key = out->key, .address_size = it->ai_addrlen};
        memcpy(&item->address, it->ai_addr, it->ai_addrlen);
    }
    freeaddrinfo(found);
}

static int add_host(const char *text, const char *key_file, struct endpoints *out, struct why *why)
{
    char host[HOST_BYTES];
    unsigned long port;
    int code;

    if (!strpbrk(text, "[/") && strchr(text, ':') != strrchr(text, ':'))
        return why_set(
            why, MHA4RDB_EINVAL,
            "\"%s\" is not an endpoint; put an IPv6 address in brackets, as in \"[2001:db8::11]:%d\"", text,
            CLIENT_KEY_PORT);
    if (!split_address(text, host, &port))
        return why_set(why, MHA4RDB_EINVAL,
                       "\"%s\" is not an endpoint; give a database host, as in \"db1\" or \"192.0.2.11:%d\", "
                       "or an agent's socket, as in \"" MHA4RDB_LOCAL "\"",
                       text, CLIENT_KEY_PORT);
    if (!key_file)
        return why_set(why, MHA4RDB_EINVAL,
                       "%s: remote access needs a key; `mhactl key derive --role observer --name NAME` on a "
                       "database host creates one",
                       text);
    code = out->key ? 0 : key_read(key_file, &out->key, why);
    if (code == 0)
        add_addresses(text, host, port, out, why);
    return code;
}

static char *trim_spaces(char *text)
{
    char *end = text + strlen(text);

    while (end > text && end[-1] == ' ')
        *--end = '\0';
    return text + strspn(text, " ");
}

int endpoints_read(const char *text, const char *key_file, struct endpoints *out, struct why *why)
{
    char *rest;

    *out = (struct endpoints){.text = strdup(text)};
    if (!out->text)
        return why_set(why, MHA4RDB_ENOMEM, "out of memory");
    rest = out->text;
    for (unsigned written = 0; rest; written++) {
        const char *one = trim_spaces(strsep(&rest, ","));
        int code;

        if (written == ENDPOINTS_MAX)
            return why_set(why, MHA4RDB_EINVAL, "there are more than %d endpoints", ENDPOINTS_MAX);
        code = strncmp(one, UNIX, strlen(UNIX)) == 0 ? add_socket(one, out, why)
                                                     : add_host(one, key_file, out, why);
        if (code != 0)
            return code;
    }
    if (key_file && !out->key)
        return why_set(why, MHA4RDB_EINVAL, "%s: a unix socket needs no key: pass NULL", key_file);
    for (unsigned i = 0; i < out->count; i++)
        if (out->items[i].address_size)
            return 0;
    return MHA4RDB_EIO;
}

void endpoints_clear(struct endpoints *endpoints)
{
    key_free(endpoints->key);
    free(endpoints->text);
    *endpoints = (struct endpoints){.text = NULL};
}
