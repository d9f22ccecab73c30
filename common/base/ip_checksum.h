/* ip_checksum.h - the checksum of IP, ICMP and TCP (RFC 1071). Pure. */
#ifndef MHA_BASE_IP_CHECKSUM_H
#define MHA_BASE_IP_CHECKSUM_H

#include <arpa/inet.h>
#include <stddef.h>
#include <stdint.h>

/* `size` is even. */
static inline uint32_t ip_checksum_add(uint32_t sum, const void *data, size_t size)
{
    const uint8_t *bytes = data;

    for (size_t i = 0; i < size; i += 2)
        sum += (uint32_t)bytes[i] << 8 | bytes[i + 1];
    return sum;
}

/* In network order. */
static inline uint16_t ip_checksum_finish(uint32_t sum)
{
    while (sum >> 16)
        sum = (sum & 0xffff) + (sum >> 16);
    return htons((uint16_t)~sum);
}

#endif
