/* page.h - the status page, and the events that keep it up to date. Pure.
 *
 * page/ has its parts, which the Makefile puts into one document; the browser is told to run and to load
 * nothing but them. An event is what /status answers, and what the page needs besides, under "page":
 *
 *     now_ms         this host's clock, since 1970
 *     silent_ms      for how long the agent has said nothing; null while it does
 *     service        {ms, at_least}: for how long clients have been able to write, or unable;
 *                    at_least: since before the gate came
 *     members        the same for the state of each member, by its name
 *     check          {ms_ago, error, findings, fatal}, as `mhactl check`; null: not known yet */
#ifndef MHA_GATE_PAGE_H
#define MHA_GATE_PAGE_H

#include "gate/answer.h"

void page_answer(int code, struct gate_answer *out);
/* The first event of a stream. Where the server has no room for one, it is also the last, and the browser
 * comes back for the next after two seconds. */
void page_answer_event(const struct status_view *view, struct gate_answer *out);

/* An event as it is sent. NULL: no memory. */
char *page_event(const struct status_view *view, size_t *size);
/* Differs once there is something to be shown at once, not only other figures. */
uint64_t page_digest(const struct status_view *view);

#endif
