/* port: copies a virtio serial port from standard input to standard output, across connections of the host.
 *
 * While the host is not connected, read(2) returns 0 and poll(2) returns POLLHUP at once. The driver sends SIGIO when the host connects or
 * sends data, so the program waits for that signal, and an idle guest has no periodic work. */
#define _GNU_SOURCE
#include <fcntl.h>
#include <signal.h>
#include <stdio.h>
#include <unistd.h>

static int fail(const char *step) {
    perror(step);
    return 1;
}

int main(void) {
    /* A blocked signal stays pending, so a connection between read and sigwaitinfo is not missed. */
    sigset_t changes;
    sigemptyset(&changes);
    sigaddset(&changes, SIGIO);
    if (sigprocmask(SIG_BLOCK, &changes, NULL) < 0 || fcntl(STDIN_FILENO, F_SETOWN, getpid()) < 0
        || fcntl(STDIN_FILENO, F_SETFL, O_ASYNC) < 0)
        return fail("port: enable SIGIO");
    for (;;) {
        char data[512];
        ssize_t count = read(STDIN_FILENO, data, sizeof data);
        if (count < 0) return fail("port: read");
        if (count == 0) sigwaitinfo(&changes, NULL);
        else if (write(STDOUT_FILENO, data, (size_t)count) != count) return fail("port: write");
    }
}
