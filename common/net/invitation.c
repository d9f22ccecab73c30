/* The check characters are those of a Reed-Solomon code over GF(32): with c[i] the value of character i, the
 * sum of all c[i] and the sum of all a^i c[i] are 0. One wrong character shows its place by the quotient of
 * the two sums; two that are wrong or swapped never pass. */
#include "common/net/invitation.h"

#include <ctype.h>
#include <openssl/crypto.h>
#include <openssl/sha.h>
#include <string.h>
#include <sys/random.h>

#include "common/base/text.h"

#define DATA_COUNT 26 /* characters of 5 bits; 2 bits of the last one are 0 */
#define COUNT 28
#define GROUP 4
#define POLYNOMIAL 0x25
#define OPTION "--code"
#define BLANKS " \t\r\n"

static const char alphabet[] = "0123456789abcdefghjkmnpqrstvwxyz";

/* a * value */
static unsigned times_a(unsigned value)
{
    value <<= 1;
    return value & 32 ? value ^ POLYNOMIAL : value;
}

static unsigned times_power(unsigned value, unsigned power)
{
    for (; power > 0; power--)
        value = times_a(value);
    return value;
}

/* How often `from` is to be multiplied by a to become `to`; neither is 0. */
static unsigned power_between(unsigned from, unsigned to)
{
    unsigned power = 0;

    for (; from != to; from = times_a(from))
        power++;
    return power;
}

static void compute_checksums(const uint8_t *values, unsigned count, unsigned sums[2])
{
    sums[0] = sums[1] = 0;
    for (unsigned i = 0; i < count; i++) {
        sums[0] ^= values[i];
        sums[1] ^= times_power(values[i], i);
    }
}

/* The two characters that make both sums 0. */
static void add_check(uint8_t values[COUNT])
{
    unsigned sums[2], rest, first = 1;

    compute_checksums(values, DATA_COUNT, sums);
    rest = sums[1] ^ times_power(sums[0], COUNT - 1);
    while ((times_power(first, DATA_COUNT) ^ times_power(first, COUNT - 1)) != rest && first < 32)
        first++;
    values[DATA_COUNT] = (uint8_t)(rest ? first : 0);
    values[COUNT - 1] = (uint8_t)(values[DATA_COUNT] ^ sums[0]);
}

enum error_code invitation_new(uint8_t code[INVITATION_BYTES], struct error *err)
{
    if (getrandom(code, INVITATION_BYTES, 0) != INVITATION_BYTES)
        return error_set(err, ERR_IO, "the kernel gives no random bytes");
    return ERR_OK;
}

void invitation_write(const uint8_t code[INVITATION_BYTES], char text[INVITATION_TEXT_BYTES])
{
    uint8_t values[COUNT] = {0};
    char *at = text;

    for (unsigned bit = 0; bit < 8 * INVITATION_BYTES; bit++)
        if (code[bit / 8] >> (7 - bit % 8) & 1)
            values[bit / 5] |= (uint8_t)(16 >> bit % 5);
    add_check(values);
    for (unsigned i = 0; i < COUNT; i++) {
        if (i > 0 && i % GROUP == 0)
            *at++ = '-';
        *at++ = alphabet[values[i]];
    }
    *at = '\0';
    OPENSSL_cleanse(values, sizeof values);
}

/* -1: no character of a code. */
static int value_of(char c)
{
    const char *at;

    c = (char)tolower((unsigned char)c);
    c = c == 'o' ? '0' : c == 'i' || c == 'l' ? '1' : c;
    at = c ? strchr(alphabet, c) : NULL;
    return at ? (int)(at - alphabet) : -1;
}

static enum error_code explain_typo(const uint8_t values[COUNT], const unsigned sums[2], struct error *err)
{
    unsigned place = sums[0] && sums[1] ? power_between(sums[0], sums[1]) : COUNT;
    char group[GROUP + 1] = "";

    if (place >= COUNT)
        return error_set(err, ERR_INVALID,
                         "the code has a typo: two characters or more are wrong or swapped");
    for (unsigned i = 0; i < GROUP; i++)
        group[i] = alphabet[values[place / GROUP * GROUP + i]];
    return error_set(err, ERR_INVALID, "the code has a typo in group %u, \"%s\"", place / GROUP + 1, group);
}

enum error_code invitation_read(const char *text, uint8_t code[INVITATION_BYTES], struct error *err)
{
    uint8_t values[COUNT];
    unsigned count = 0, sums[2];

    for (const char *c = text; *c; c++) {
        int value = value_of(*c);
        if (*c == '-' || *c == ' ')
            continue;
        if (value < 0)
            return error_set(err, ERR_INVALID,
                             isprint((unsigned char)*c) ? "the code has a typo: no code has a \"%c\" in it"
                                                        : "the code has a typo: no code has such a character "
                                                          "in it (byte %u)",
                             (unsigned char)*c);
        if (count < COUNT)
            values[count] = (uint8_t)value;
        count++;
    }
    if (count != COUNT)
        return error_set(err, ERR_INVALID, "the code has %u letters and digits, and %d are needed", count,
                         COUNT);
    compute_checksums(values, COUNT, sums);
    if (sums[0] || sums[1])
        return explain_typo(values, sums, err);
    memset(code, 0, INVITATION_BYTES);
    for (unsigned bit = 0; bit < 8 * INVITATION_BYTES; bit++)
        if (values[bit / 5] & 16 >> bit % 5)
            code[bit / 8] |= (uint8_t)(128 >> bit % 8);
    OPENSSL_cleanse(values, sizeof values);
    return ERR_OK;
}

enum error_code invitation_find(const char *saved, size_t size, char text[INVITATION_TEXT_BYTES],
                                struct error *err)
{
    const char *option = strstr(saved, OPTION),
               *begin = option ? option + strlen(OPTION) : saved + text_mark_size(saved);
    char typed[4 * INVITATION_TEXT_BYTES];
    uint8_t code[INVITATION_BYTES];
    enum error_code failed;
    size_t length;

    if (strlen(saved) != size)
        return error_set(err, ERR_INVALID, "it has zero bytes, as UTF-16 does; save it as UTF-8");
    if (option && strstr(begin, OPTION))
        return error_set(err, ERR_INVALID, "it has several codes; keep only the line for this host");
    begin += strspn(begin, option ? BLANKS "='\"" : BLANKS);
    length = option ? strcspn(begin, BLANKS "'\"") : strlen(begin);
    while (length > 0 && strchr(BLANKS, begin[length - 1]))
        length--;
    if (length == 0 || length >= sizeof typed)
        return error_set(err, ERR_INVALID, "it has no code; save what `mhactl invite` prints");
    memcpy(typed, begin, length);
    typed[length] = '\0';
    failed = invitation_read(typed, code, err);
    if (failed == ERR_OK)
        invitation_write(code, text);
    OPENSSL_cleanse(typed, sizeof typed);
    OPENSSL_cleanse(code, sizeof code);
    return failed;
}

static void digest_code(const char *purpose, const uint8_t code[INVITATION_BYTES],
                        uint8_t out[SHA256_DIGEST_LENGTH])
{
    uint8_t text[64];
    size_t length = strlen(purpose) + 1; /* the NUL keeps purposes apart */

    memcpy(text, purpose, length);
    memcpy(text + length, code, INVITATION_BYTES);
    SHA256(text, length + INVITATION_BYTES, out);
    OPENSSL_cleanse(text, sizeof text);
}

void invitation_derive(const uint8_t code[INVITATION_BYTES], char identity[NET_CLUSTER_BYTES],
                       uint8_t key[NET_KEY_BYTES])
{
    uint8_t name[SHA256_DIGEST_LENGTH];

    _Static_assert(NET_KEY_BYTES == SHA256_DIGEST_LENGTH, "a digest is a key");
    digest_code("mha4rdb join: key", code, key);
    digest_code("mha4rdb join: identity", code, name);
    strcpy(identity, INVITATION_IDENTITY);
    text_to_hex(identity + strlen(identity), name, 8);
}

bool invitation_is_identity(const char *identity)
{
    return strncmp(identity, INVITATION_IDENTITY, strlen(INVITATION_IDENTITY)) == 0;
}
