#include "kube/api/sieve.h"

#include <string.h>

#define DOCUMENT_PATHS "type metadata.continue metadata.resourceVersion object.code object.message"
#define CONTAINER_WEIGHT 256
#define MEMBER_WEIGHT 48
#define SMALL_WEIGHT 1024

enum choice { SKIP, ENTER, KEEP, KEEP_IF_ROOM };

static enum choice match_path(const char *paths, const char *path)
{
    size_t length = strlen(path);
    enum choice choice = SKIP;

    for (size_t size; (size = strcspn(paths, " ")); paths += size + strspn(paths + size, " ")) {
        if (size == length && memcmp(paths, path, size) == 0)
            return KEEP;
        if (paths[size - 1] == '/' && strncmp(paths, path, size) == 0)
            choice = KEEP_IF_ROOM;
        else if (choice == SKIP && size > length && paths[length] == '.' && memcmp(paths, path, length) == 0)
            choice = ENTER;
    }
    return choice;
}

static enum choice choose_for_key(const struct sieve *sieve)
{
    const char *inner = text_after(sieve->path, sieve->in_items ? "items." : "object.");
    enum choice choice = match_path(DOCUMENT_PATHS, sieve->path);

    if (sieve->path_length + 1 == sizeof sieve->path) /* it may have been cut */
        return SKIP;
    return choice == SKIP && inner ? match_path(sieve->paths, inner) : choice;
}

static void add_to_path(struct sieve *sieve, char c)
{
    if (sieve->path_length + 1 < sizeof sieve->path)
        sieve->path[sieve->path_length++] = c;
    sieve->path[sieve->path_length] = '\0';
}

/* Takes `value`. */
static void put_member(struct sieve *sieve, json_t *value)
{
    size_t start = sieve->open[sieve->depth - 1].path_length;

    json_object_set_new(sieve->open[sieve->depth - 1].object, sieve->path + start + (start > 0), value);
}

static bool open_object(struct sieve *sieve, bool is_member)
{
    json_t *object;

    if (sieve->depth == SIEVE_DEPTH_MAX)
        return false;
    object = json_object();
    if (is_member)
        put_member(sieve, json_incref(object));
    else
        sieve->path_length = (size_t)sprintf(sieve->path, "%s", sieve->depth ? "items" : "");
    if (sieve->depth == 1)
        sieve->weight = sieve->dropped = 0;
    sieve->weight += CONTAINER_WEIGHT;
    sieve->open[sieve->depth].object = object;
    sieve->open[sieve->depth++].path_length = sieve->path_length;
    return true;
}

static void close_object(struct sieve *sieve)
{
    json_auto_t *object = sieve->open[--sieve->depth].object;

    if (sieve->depth == 1)
        json_object_set_new(
            object, SIEVE_WEIGHT,
            json_integer((json_int_t)sieve->weight + (sieve->dropped ? SIEVE_OBJECT_MAX : 0)));
    if (sieve->depth == 1 && sieve->in_items)
        sieve->take_item(sieve->context, object);
    else if (sieve->depth == 0)
        sieve->take_document(sieve->context, object);
}

static bool read_between(struct sieve *sieve, char c)
{
    bool among_objects = sieve->depth == (unsigned)sieve->in_items;

    if (c == '{' && among_objects)
        return open_object(sieve, false);
    if (c == ']' && among_objects) {
        sieve->in_items = false;
    } else if (c == '}' && !among_objects) {
        close_object(sieve);
    } else if (c == '"' && !among_objects) {
        sieve->place = SIEVE_IN_KEY;
        sieve->in_string = true;
        sieve->path_length = sieve->open[sieve->depth - 1].path_length;
        sieve->path[sieve->path_length] = '\0';
        if (sieve->path_length)
            add_to_path(sieve, '.');
    } else {
        return c && strchr(", \t\r\n", c);
    }
    return true;
}

static void follow_string(struct sieve *sieve, char c)
{
    sieve->in_string = sieve->escaped || c != '"';
    sieve->escaped = !sieve->escaped && c == '\\';
}

/* Also within strings, because the plan and the reports are parsed in their turn. */
static size_t weigh_byte(char c)
{
    return c == '{' || c == '[' ? CONTAINER_WEIGHT : c == ',' ? MEMBER_WEIGHT : 1;
}

size_t sieve_weigh(const char *json)
{
    size_t weight = 0;

    for (; *json; json++) /* the API server writes each of those three as an escape of six bytes */
        weight += strchr("<>&", *json) ? 6 : weigh_byte(*json);
    return weight;
}

static void keep_byte(struct sieve *sieve, char c)
{
    sieve->value_weight += weigh_byte(c);
    if (sieve->value_weight <= SIEVE_FIELD_MAX)
        text_add_bytes(&sieve->value, &c, 1);
}

/* A small field always has room, so that even an object that is too heavy has its name. */
static bool end_value(struct sieve *sieve)
{
    size_t weight = sieve->value_weight + sieve->path_length + 2 * MEMBER_WEIGHT;
    bool fits =
        sieve->value_weight <= SIEVE_FIELD_MAX && (sieve->weight + weight <= SIEVE_OBJECT_MAX ||
                                                   (weight <= SMALL_WEIGHT && choose_for_key(sieve) == KEEP));
    json_t *value =
        fits ? json_loadb(sieve->value.data, sieve->value.size, JSON_DECODE_ANY | JSON_ALLOW_NUL, NULL)
             : NULL;

    if (sieve->value.failed)
        return false;
    text_free(&sieve->value);
    /* jansson refuses some things that the API server stores, such as a zero byte in a key. */
    sieve->dropped |= !value;
    sieve->weight += value ? weight : 0;
    if (value && !json_is_null(value))
        put_member(sieve, value);
    return true;
}

static bool read_value(struct sieve *sieve, char c)
{
    if (sieve->in_string) {
        follow_string(sieve, c);
    } else if (sieve->nesting == 0 && (c == ',' || c == '}')) {
        sieve->place = SIEVE_BETWEEN;
        return (!sieve->keeping || end_value(sieve)) && read_between(sieve, c);
    } else {
        sieve->in_string = c == '"';
        sieve->nesting += (unsigned)((c == '{' || c == '[') - (c == '}' || c == ']'));
    }
    if (sieve->keeping)
        keep_byte(sieve, c);
    return true;
}

static bool begin_value(struct sieve *sieve, char c)
{
    enum choice choice = choose_for_key(sieve);

    sieve->place = SIEVE_BETWEEN;
    if (c == '[' && sieve->depth == 1 && strcmp(sieve->path, "items") == 0) {
        sieve->in_items = true;
        return true;
    }
    if (c == '{' && choice == ENTER)
        return open_object(sieve, true);
    sieve->place = SIEVE_IN_VALUE;
    sieve->keeping = choice >= KEEP;
    sieve->value_weight = 0;
    return read_value(sieve, c);
}

static bool read_byte(struct sieve *sieve, char c)
{
    if (sieve->place == SIEVE_IN_VALUE)
        return read_value(sieve, c);
    if (sieve->place == SIEVE_BETWEEN)
        return read_between(sieve, c);
    if (sieve->place == SIEVE_AFTER_KEY)
        return (c && strchr(": \t\r\n", c)) || begin_value(sieve, c);
    follow_string(sieve, c);
    if (sieve->in_string)
        add_to_path(sieve, c);
    else
        sieve->place = SIEVE_AFTER_KEY;
    return true;
}

bool sieve_feed(struct sieve *sieve, const char *bytes, size_t size)
{
    for (size_t i = 0; i < size; i++)
        if (!read_byte(sieve, bytes[i]))
            return false;
    return true;
}

void sieve_reset(struct sieve *sieve)
{
    while (sieve->depth)
        json_decref(sieve->open[--sieve->depth].object);
    text_free(&sieve->value);
    *sieve = (struct sieve){.paths = sieve->paths,
                            .take_item = sieve->take_item,
                            .take_document = sieve->take_document,
                            .context = sieve->context};
}
