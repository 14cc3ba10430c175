/* continuity DEVICE: shows whether a guest survives a failover with its memory, its disk and its connections. Listens on TCP port 9100.
 * The first line of a connection selects a service.
 *
 *   commit   for each 8-byte sequence number, writes a durable record to sector NUMBER % 16384, and replies with its first 64 bytes:
 *            the number, a time stamp and the chain CHAIN * 1000003 + STAMP, all little-endian, and the 36 characters of the boot ID
 *   verify   overwrites and checks 4 MiB of DEVICE from 8 MiB, and 2 MiB of memory; replies "ROUND\n" after each round, or "DAMAGE ...\n"
 *   cpu      computes, and replies "UNITS ...\n" after each unit of work
 *   memory   the same, but rewrites 32 MiB of memory in every four units
 *
 * A disk error closes the connection. Only one client may use `verify` at a time. */
#define _GNU_SOURCE
#include <fcntl.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <signal.h>
#include <stdbool.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>
#include <x86intrin.h>

enum { port = 9100, sector = 512, words = sector / 8, commit_sectors = 16384, verify_sectors = 8192, sweep_sectors = 128, pages = 512 };
static const off_t verify_area = (off_t)commit_sectors * sector;
static _Alignas(4096) uint64_t block[sweep_sectors * words];
static uint64_t expected[verify_sectors];

static uint64_t next(uint64_t x) {
    x ^= x << 13;
    x ^= x >> 7;
    return x ^ x << 17;
}

/* The time stamp makes a repeated record differ from the first, and the chain shows that to the client. */
static void commit(int client, int disk) {
    if (read(open("/proc/sys/kernel/random/boot_id", O_RDONLY), block + 3, 36) != 36) return;
    while (recv(client, block, 8, MSG_WAITALL) == 8) {
        block[1] = __rdtsc();
        block[2] = block[2] * 1000003 + block[1];
        if (pwrite(disk, block, sector, block[0] % commit_sectors * sector) != sector || write(client, block, 64) != 64) return;
    }
}

static bool write_sectors(int disk, size_t start, size_t count, uint64_t value) {
    for (size_t i = 0; i < count; i++) block[i * words] = block[i * words + words - 1] = expected[start + i] = value + i;
    return pwrite(disk, block, count * sector, verify_area + start * sector) == (ssize_t)(count * sector);
}

static bool check_sectors(int client, int disk, size_t start, size_t count) {
    if (pread(disk, block, count * sector, verify_area + start * sector) != (ssize_t)(count * sector)) return false;
    for (size_t i = 0; i < count; i++) {
        if (block[i * words] == expected[start + i] && block[i * words + words - 1] == expected[start + i]) continue;
        dprintf(client, "DAMAGE sector %zu differs from what the guest wrote\n", start + i);
        return false;
    }
    return true;
}

/* Detects a disk that is older or newer than the memory, and pages from different moments. */
static void verify(int client, int disk) {
    static volatile uint64_t memory[pages][512];
    for (size_t start = 0; start < verify_sectors; start += sweep_sectors)
        if (!write_sectors(disk, start, sweep_sectors, start)) return;
    for (uint64_t round = 1, random = 1;; round++) {
        /* The time stamp makes a guest that repeats a round write other sectors. */
        random = next(random ^ __rdtsc());
        size_t count = 1 + (random >> 32) % 32, start = random % (verify_sectors - count);
        if (!check_sectors(client, disk, start, count) || !write_sectors(disk, start, count, random)) return;
        /* Overlapping writes within a checkpoint must keep their order. */
        if (!write_sectors(disk, start, 1, ~random) || !check_sectors(client, disk, start, count)) return;
        for (int i = 0; i < pages; i++) {
            if (memory[i][0]++ == round - 1) continue;
            dprintf(client, "DAMAGE page %d is from another round\n", i);
            return;
        }
        /* 64 rounds check all sectors. */
        if (!check_sectors(client, disk, round * sweep_sectors % verify_sectors, sweep_sectors)) return;
        if (dprintf(client, "%lu\n", round) < 0) return;
        usleep(5000);
    }
}

static void compute(int client, bool writes_memory) {
    enum { unit = 1 << 20 };
    volatile uint64_t *memory = malloc(4 * unit * sizeof *memory);
    for (uint64_t units = 1, x = 1; memory; units++) {
        if (writes_memory) for (size_t i = 0; i < unit; i++) memory[units % 4 * unit + i] = x = next(x);
        else for (size_t i = 0; i < 4 * unit; i++) x = next(x);
        /* The reply depends on the result, so that the compiler keeps the work. */
        if (dprintf(client, "%lu %lu\n", units, x & 1) < 0) return;
    }
}

static void serve(int client, const char *path) {
    char line[16] = "", byte;
    for (size_t i = 0; i < sizeof line - 1 && read(client, &byte, 1) == 1 && byte != '\n'; i++) line[i] = byte;
    int disk = open(path, O_RDWR | O_DIRECT | O_DSYNC);
    if (!strcmp(line, "commit")) commit(client, disk);
    else if (!strcmp(line, "verify")) verify(client, disk);
    else if (!strcmp(line, "cpu") || !strcmp(line, "memory")) compute(client, line[0] == 'm');
    else dprintf(client, "error: unknown service\n");
}

int main(int argc, char **argv) {
    if (argc != 2) return 64;
    signal(SIGCHLD, SIG_IGN);
    int listener = socket(AF_INET, SOCK_STREAM, 0), on = 1;
    struct sockaddr_in any = {.sin_family = AF_INET, .sin_port = htons(port)};
    setsockopt(listener, IPPROTO_TCP, TCP_NODELAY, &on, sizeof on);
    if (bind(listener, (void *)&any, sizeof any) || listen(listener, 16)) {
        perror("continuity");
        return 1;
    }
    dprintf(STDOUT_FILENO, "CONTINUITY ready\n");
    for (;;) {
        int client = accept(listener, NULL, NULL);
        if (client >= 0 && !fork()) {
            serve(client, argv[1]);
            return 0;
        }
        close(client);
    }
}
