/* units.h - what systemd says of a unit. */
#ifndef MHA_CLIENT_SETUP_HOST_UNITS_H
#define MHA_CLIENT_SETUP_HOST_UNITS_H

#include <stdbool.h>
#include <stddef.h>

/* "" if systemd does not say. */
void unit_property(const char *unit, const char *property, char *value, size_t size);
/* Whether `property` (ActiveState, UnitFileState) of it is `value`. */
bool unit_is(const char *unit, const char *property, const char *value);
/* It is enabled, or runs. */
bool unit_is_in_use(const char *unit);

#endif
