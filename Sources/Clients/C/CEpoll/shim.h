#pragma once
#include <sys/epoll.h>

/* Replaces struct epoll_event, which is packed on some architectures. The event bits are those of poll(2). */
struct cepoll_result { int fd; short revents; };

#define CEPOLL_BATCH 256

static inline int cepoll_create(void) { return epoll_create1(EPOLL_CLOEXEC); }

static inline int cepoll_watch(int epoll, int fd, short events, _Bool is_new) {
    struct epoll_event event = { .events = (unsigned short)events, .data.fd = fd };
    return epoll_ctl(epoll, is_new ? EPOLL_CTL_ADD : EPOLL_CTL_MOD, fd, &event);
}

/* `ready` must have CEPOLL_BATCH elements. */
static inline int cepoll_wait(int epoll, struct cepoll_result *ready, int milliseconds) {
    struct epoll_event events[CEPOLL_BATCH];
    int count = epoll_wait(epoll, events, CEPOLL_BATCH, milliseconds);
    for (int i = 0; i < count; i++) ready[i] = (struct cepoll_result){ .fd = events[i].data.fd, .revents = (short)events[i].events };
    return count;
}
