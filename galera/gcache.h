/* gcache.h - shortens Galera's recovery of its ring buffer.
 *
 * After a crash the file's preamble lacks the offset of the oldest entry. Galera then reads the newest entries
 * from the ring's start, and searches all the rest for older ones, 8 bytes at a time. In a ring that has never
 * wrapped that takes seconds for each GB, and finds nothing. */
#ifndef MHA_GALERA_GCACHE_H
#define MHA_GALERA_GCACHE_H

/* If the ring's end is unused, writes the offset as a clean shutdown would have. A wrong guess only hides older
 * entries from an IST. A file in any other format is left alone. No server may be running. */
void gcache_shorten_recovery(const char *path);

#endif
