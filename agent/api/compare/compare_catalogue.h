/* compare_catalogue.h - the settings of the members' servers against each other, as db/catalogue.h
 * classes them. Pure.
 *
 * All findings are warnings: with each of these differences a node can still take over. A setting that a
 * member does not report, as older programs and other versions of a server do not, is not compared. */
#ifndef MHA_API_COMPARE_COMPARE_CATALOGUE_H
#define MHA_API_COMPARE_COMPARE_CATALOGUE_H

#include "agent/api/compare/compare.h"

void compare_catalogue(const struct compare_input *input, struct findings *out);

#endif
