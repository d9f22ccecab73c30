/* pod_pretend.h - the environment by which a program knows that it runs in one of the operator's pods. */
#ifndef MHA_TESTS_POD_PRETEND_H
#define MHA_TESTS_POD_PRETEND_H

#include <stdlib.h>

/* The pod is in the namespace "web". NULL: back to a host. */
static inline void pod_pretend(const char *pod)
{
    if (pod) {
        setenv("MHA4RDB_POD", pod, 1);
        setenv("MHA4RDB_NAMESPACE", "web", 1);
    } else {
        unsetenv("MHA4RDB_POD");
        unsetenv("MHA4RDB_NAMESPACE");
    }
}

#endif
