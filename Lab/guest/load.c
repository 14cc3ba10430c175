/* load DEVICE: the guest's side of `apus-lab-client load`. Listens on TCP port 9000 and runs one command per connection.
 *
 *   receive\n             discards data until the client shuts its side down, then replies "BYTES\n"
 *   send\n                sends data until the client closes the connection
 *   read DEPTH MS\n       reads 4 KiB at random offsets for MS milliseconds, then replies "REQUESTS MICROSECONDS\n"
 *   write DEPTH MS\n      the same with writes
 *   seqread DEPTH MS\n    like read, but 1 MiB at consecutive offsets; DEPTH is at most 4
 *   seqwrite DEPTH MS\n   the same with writes
 *
 * Disk requests use O_DIRECT and Linux AIO. The program overwrites the first 32 MiB of DEVICE. A failure is replied as "error: ...". */
#define _GNU_SOURCE
#include <errno.h>
#include <fcntl.h>
#include <linux/aio_abi.h>
#include <netinet/in.h>
#include <signal.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/syscall.h>
#include <time.h>
#include <unistd.h>

enum { port = 9000, block = 4096, area = 32 << 20, max_depth = 64, large_block = 1 << 20 };
static _Alignas(block) unsigned char buffer[max_depth * block], disk_buffer[4 * large_block];

static long microseconds(void) {
    struct timespec t;
    clock_gettime(CLOCK_MONOTONIC, &t);
    return t.tv_sec * 1000000 + t.tv_nsec / 1000;
}

/* Opens the device and writes the whole area, so that no request hits a hole in the SAN's file. Returns -1 and sets errno on failure. */
static int open_filled(const char *path) {
    int device = open(path, O_RDWR | O_DIRECT);
    memset(buffer, 0x5a, sizeof buffer);
    memset(disk_buffer, 0x5a, sizeof disk_buffer);
    for (off_t at = 0; device >= 0 && at < area; at += sizeof buffer) {
        if (pwrite(device, buffer, sizeof buffer, at) == sizeof buffer) continue;
        close(device);
        return -1;
    }
    return device;
}

/* Keeps `depth` requests in flight until the time `end`. Returns how many completed, or -1 and sets errno. */
static long run_io(aio_context_t context, int device, int opcode, int size, int depth, long end) {
    struct iocb requests[max_depth], *idle[max_depth];
    struct io_event events[max_depth];
    for (int i = 0; i < depth; i++) {
        requests[i] = (struct iocb){
            .aio_fildes = device, .aio_lio_opcode = opcode, .aio_buf = (uintptr_t)(disk_buffer + i * size), .aio_nbytes = size};
        idle[i] = &requests[i];
    }
    for (long completed = 0, next = 0, idle_count = depth;;) {
        if (idle_count > 0 && microseconds() < end) {
            for (int i = 0; i < idle_count; i++) idle[i]->aio_offset = (size == block ? random() : next++) % (area / size) * size;
            if (syscall(SYS_io_submit, context, idle_count, idle) != idle_count) return -1;
            idle_count = 0;
        }
        if (idle_count == depth) return completed;
        long count = syscall(SYS_io_getevents, context, 1, depth, events, NULL);
        if (count < 0) return -1;
        for (int i = 0; i < count; i++) {
            if (events[i].res != size) {
                errno = EIO;
                return -1;
            }
            idle[idle_count++] = (struct iocb *)(uintptr_t)events[i].obj;
        }
        completed += count;
    }
}

static void measure_disk(int client, const char *path, int opcode, int size, int depth, int milliseconds) {
    static int device = -1;
    aio_context_t context = 0;
    if (device < 0) device = open_filled(path);
    if (device < 0 || syscall(SYS_io_setup, max_depth, &context) < 0) {
        dprintf(client, "error: cannot prepare %s: %s\n", path, strerror(errno));
        return;
    }
    long start = microseconds(), count = run_io(context, device, opcode, size, depth, start + milliseconds * 1000L);
    if (count < 0) dprintf(client, "error: a request to %s failed: %s\n", path, strerror(errno));
    else dprintf(client, "%ld %ld\n", count, microseconds() - start);
    syscall(SYS_io_destroy, context);
}

static void serve(int client, const char *path) {
    char line[64] = "", command[16] = "";
    int depth = 0, milliseconds = 0;
    /* Byte by byte, because the data of `receive` follows the line. */
    for (size_t i = 0; i < sizeof line - 1 && read(client, line + i, 1) == 1 && line[i] != '\n'; i++) {}
    sscanf(line, "%15s %d %d", command, &depth, &milliseconds);
    int is_sequential = !strncmp(command, "seq", 3), size = is_sequential ? large_block : block;
    const char *operation = is_sequential ? command + 3 : command;
    int is_read = !strcmp(operation, "read"), depth_limit = is_sequential ? sizeof disk_buffer / large_block : max_depth;
    if (!strcmp(command, "receive")) {
        long total = 0;
        for (ssize_t got; (got = read(client, buffer, sizeof buffer)) > 0;) total += got;
        dprintf(client, "%ld\n", total);
    } else if (!strcmp(command, "send")) {
        while (write(client, buffer, sizeof buffer) > 0) {}
    } else if ((is_read || !strcmp(operation, "write")) && depth >= 1 && depth <= depth_limit && milliseconds > 0) {
        measure_disk(client, path, is_read ? IOCB_CMD_PREAD : IOCB_CMD_PWRITE, size, depth, milliseconds);
    } else {
        dprintf(client, "error: invalid command\n");
    }
}

int main(int argc, char **argv) {
    if (argc != 2) {
        fprintf(stderr, "usage: load DEVICE\n");
        return 64;
    }
    signal(SIGPIPE, SIG_IGN);
    int listener = socket(AF_INET, SOCK_STREAM, 0);
    struct sockaddr_in any = {.sin_family = AF_INET, .sin_port = htons(port)};
    if (listener < 0 || bind(listener, (struct sockaddr *)&any, sizeof any) < 0 || listen(listener, 4) < 0) {
        perror("load");
        return 1;
    }
    printf("LOAD ready\n");
    fflush(stdout);
    for (;;) {
        int client = accept(listener, NULL, NULL);
        if (client < 0) continue;
        serve(client, argv[1]);
        close(client);
    }
}
