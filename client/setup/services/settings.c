#include "client/setup/services/settings.h"

#include <stdlib.h>
#include <string.h>

#include "common/base/edit.h"
#include "common/base/ip_address.h"
#include "common/base/quote.h"

#define DEPTH_MAX 3 /* a list in a group in a list */

/* false: the taker does not have that address. */
static bool add_listen(const struct service_move *move, const char *listen, struct text *out)
{
    char host[256], moved[300];
    struct ip_address address;
    unsigned port;

    if (listen[0] != ':' && !text_after(listen, "*:")) {
        if (!config_parse_address(listen, host, sizeof host, &port))
            return false;
        if (ip_host_equal(host, move->from)) {
            ip_host_print_port(move->to, port, moved, sizeof moved);
            listen = moved;
        } else if (!ip_address_parse(host, &address) ||
                   !(ip_address_is_loopback(&address) || !host[strspn(host, "0.:")])) {
            return false;
        }
    }
    quote_add(out, QUOTE_CONFIG, listen);
    return true;
}

static bool add_value(const struct service_move *move, const config_setting_t *setting, unsigned depth,
                      struct text *out);

static bool add_group(const struct service_move *move, const config_setting_t *group, unsigned depth,
                      struct text *out)
{
    const config_setting_t *member;

    text_add(out, "{ ");
    for (unsigned i = 0; (member = config_setting_get_elem(group, i)); i++) {
        text_add(out, "%s = ", config_setting_name(member));
        if (!text_has_word(move->keys->inner, config_setting_name(member)) ||
            !add_value(move, member, depth, out))
            return false;
        text_add(out, "; ");
    }
    text_add(out, "}");
    return true;
}

static void leave_out(const struct service_move *move, const char *name, const char *part)
{
    text_add(move->left_out, "%s%s%.64s", move->left_out->size ? ", " : "", part, name);
}

/* At the top of the file, its groups are independent of each other. */
static bool add_list(const struct service_move *move, const config_setting_t *list, unsigned depth,
                     struct text *out)
{
    bool array = config_setting_is_array(list), whole = true;
    const config_setting_t *element;
    unsigned count = 0;

    text_add(out, array ? "[" : "(");
    for (unsigned i = 0; (element = config_setting_get_elem(list, i)); i++) {
        struct text one = {0};

        if (add_value(move, element, depth, &one) && !one.failed)
            text_add(out, "%s%s", count++ ? ", " : "", one.data);
        else
            whole = false;
        text_free(&one);
    }
    text_add(out, array ? "]" : ")");
    if (whole || !count || depth > 1)
        return whole;
    leave_out(move, config_setting_name(list), "some ");
    return true;
}

static bool add_value(const struct service_move *move, const config_setting_t *setting, unsigned depth,
                      struct text *out)
{
    const char *name = config_setting_name(setting), *string = config_setting_get_string(setting);

    if (config_setting_is_aggregate(setting))
        return depth < DEPTH_MAX &&
               (config_setting_is_group(setting) ? add_group : add_list)(move, setting, depth + 1, out);
    if (string && name && strcmp(name, "listen") == 0)
        return add_listen(move, string, out);
    if (string)
        quote_add(out, QUOTE_CONFIG, string);
    else if (config_setting_type(setting) == CONFIG_TYPE_BOOL)
        text_add(out, config_setting_get_bool(setting) ? "true" : "false");
    else if (config_setting_type(setting) == CONFIG_TYPE_INT)
        text_add(out, "%d", config_setting_get_int(setting));
    else
        return false;
    return true;
}

/* As the file has it, for the caller to free. NULL: it is not there. */
static char *copy_value(struct text *target, const char *name)
{
    char *value = malloc(target->size + 1);

    target->failed |= !value;
    if (!target->failed && conf_get(target->data, name, value, target->size + 1))
        return value;
    free(value);
    return NULL;
}

/* `own` is a list as the file has it, with its comments. Returns its length; -1: it has `entry`, or is no list. */
static int length_without(const char *own, const char *entry)
{
    const config_setting_t *list = NULL;
    struct text setting = {0};
    config_t parsed;
    int length;

    config_init(&parsed);
    text_add(&setting, "list = %s;", own);
    if (!setting.failed && (own[0] == '(' || own[0] == '[') && config_read_string(&parsed, setting.data))
        list = config_lookup(&parsed, "list");
    length = list ? config_setting_length(list) : -1;
    for (int i = 0; i < length; i++)
        if (strcmp(config_setting_get_string_elem(list, i) ?: "", entry) == 0)
            length = -1;
    config_destroy(&parsed);
    text_free(&setting);
    return length;
}

static void grow_list(struct text *target, const config_setting_t *list)
{
    const char *name = config_setting_name(list);

    for (int i = 0; i < config_setting_length(list); i++) {
        const char *entry = config_setting_get_string_elem(list, i);
        char *own = copy_value(target, name);
        int length = entry && own ? length_without(own, entry) : -1;
        struct text more = {0};

        if (length >= 0) {
            text_add(&more, "%c", own[0]);
            quote_add(&more, QUOTE_CONFIG, entry);
            text_add(&more, "%s%s", length ? ", " : "", own + 1);
            target->failed |= more.failed;
            if (!more.failed)
                conf_set(target, name, more.data);
        }
        text_free(&more);
        free(own);
    }
}

static bool set_value(const struct service_move *move, const char *path, const config_setting_t *setting,
                      unsigned depth)
{
    struct text value = {0};
    bool passes = add_value(move, setting, depth, &value);

    move->target->failed |= value.failed;
    if (passes && !value.failed)
        conf_set(move->target, path, value.data);
    text_free(&value);
    return passes;
}

static bool move_setting(const struct service_move *move, const config_setting_t *setting)
{
    const char *name = config_setting_name(setting);
    char *own = copy_value(move->target, name);
    const config_setting_t *member;
    bool there = own, is_group = own && own[0] == '{';

    free(own);
    if (!there || text_has_word(move->keys->follows, name))
        return set_value(move, name, setting, 0);
    if (text_has_word(move->keys->grows, name))
        grow_list(move->target, setting);
    for (unsigned i = 0;
         is_group && config_setting_is_group(setting) && (member = config_setting_get_elem(setting, i));
         i++) {
        const char *path = SPRINTF("%s.%.64s", name, config_setting_name(member));

        if (text_has_word(move->keys->follows, path) && !set_value(move, path, member, 1))
            return false;
    }
    return true;
}

void service_settings_move(const config_t *source, const struct service_move *move)
{
    const config_setting_t *setting;

    for (unsigned i = 0; (setting = config_setting_get_elem(config_root_setting(source), i)); i++) {
        const char *name = config_setting_name(setting);

        if (!text_has_word(move->keys->own, name) &&
            !(text_has_word(move->keys->shared, name) && move_setting(move, setting)))
            leave_out(move, name, "");
    }
}

enum error_code service_settings_take(const char *text, const struct service_move *move, struct error *err)
{
    config_t source;
    bool read;

    config_init(&source);
    read = !strstr(text, "@include") && config_read_string(&source, text);
    if (read)
        service_settings_move(&source, move);
    config_destroy(&source);
    if (!read)
        return error_set(err, ERR_INVALID, "the other host's settings cannot be read");
    return move->target->failed ? error_set(err, ERR_NO_MEMORY, "out of memory") : ERR_OK;
}
