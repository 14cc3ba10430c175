/* link-delay MILLISECONDS: forwards frames between the taps near and far, each after the delay.
 *
 * The taps keep TCP segmentation offload, so one system call moves up to 64 KiB. Frames stay in order. */
#define _GNU_SOURCE
#include <err.h>
#include <errno.h>
#include <fcntl.h>
#include <linux/if_tun.h>
#include <net/if.h>
#include <poll.h>
#include <stdlib.h>
#include <string.h>
#include <sys/ioctl.h>
#include <time.h>
#include <unistd.h>

enum { second = 1000000000, queue_limit = 256 << 20, batch = 32 };

struct frame {
    struct frame *next;
    long due, size;
    char bytes[];
};

struct queue {
    struct frame *first, *last;
    long size;
};

static long now(void) {
    struct timespec t;
    clock_gettime(CLOCK_MONOTONIC, &t);
    return t.tv_sec * second + t.tv_nsec;
}

static struct pollfd open_tap(const char *name) {
    struct ifreq request = {.ifr_flags = IFF_TAP | IFF_NO_PI | IFF_VNET_HDR};
    strcpy(request.ifr_name, name);
    int tap = open("/dev/net/tun", O_RDWR | O_NONBLOCK);
    if (tap < 0 || ioctl(tap, TUNSETIFF, &request) || ioctl(tap, TUNSETOFFLOAD, TUN_F_CSUM | TUN_F_TSO4 | TUN_F_TSO6))
        err(1, "cannot open the tap %s", name);
    return (struct pollfd){.fd = tap, .events = POLLIN};
}

/* A full queue drops frames, as a router does. */
static void receive(int tap, struct queue *queue, long delay) {
    static char buffer[128 << 10];
    for (int i = 0; i < batch; i++) {
        long size = read(tap, buffer, sizeof buffer);
        if (size < 0 && errno == EAGAIN) return;
        if (size < 0) err(1, "cannot read a frame");
        if (queue->size + size > queue_limit) continue;
        struct frame *frame = malloc(sizeof *frame + size);
        if (!frame) err(1, "cannot store a frame");
        *frame = (struct frame){.due = now() + delay, .size = size};
        memcpy(frame->bytes, buffer, size);
        *(queue->first ? &queue->last->next : &queue->first) = frame;
        queue->last = frame;
        queue->size += size;
    }
}

/* Sends the frames that are due, and returns the time at which to call again. */
static long deliver(struct queue *queue, int tap) {
    for (int i = 0; i < batch && queue->first && queue->first->due <= now(); i++) {
        struct frame *frame = queue->first;
        if (write(tap, frame->bytes, frame->size) < 0) warn("dropped a frame");
        queue->first = frame->next;
        queue->size -= frame->size;
        free(frame);
    }
    return queue->first ? queue->first->due : now() + second;
}

int main(int argc, char **argv) {
    if (argc != 2) errx(2, "usage: link-delay MILLISECONDS");
    long delay = atof(argv[1]) * 1000000;
    struct pollfd taps[2] = {open_tap("near"), open_tap("far")};
    struct queue queues[2] = {0};
    for (;;) {
        long forward = deliver(&queues[0], taps[1].fd), backward = deliver(&queues[1], taps[0].fd);
        long wait = (forward < backward ? forward : backward) - now();
        if (wait < 0) wait = 0;
        if (ppoll(taps, 2, &(struct timespec){wait / second, wait % second}, NULL) < 0) err(1, "cannot wait for frames");
        for (int i = 0; i < 2; i++)
            if (taps[i].revents) receive(taps[i].fd, &queues[i], delay);
    }
}
