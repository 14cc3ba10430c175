/* churn DEVICE KB_PER_SECOND: writes incompressible 64 KiB blocks to the device at a constant rate (O_DIRECT).
 *
 * The blocks are scattered, and no block is written again before all others have been written.
 * Prints "CHURN n" once per second, where n is the total number of blocks written. */
#define _GNU_SOURCE
#include <fcntl.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/random.h>
#include <time.h>
#include <unistd.h>

/* The stride is a prime larger than the number of blocks, so it visits every block. */
static const uint64_t stride = 2654435761u;
enum { block = 65536, second = 1000000 };

static long microseconds(void) {
    struct timespec t;
    clock_gettime(CLOCK_MONOTONIC, &t);
    return t.tv_sec * second + t.tv_nsec / 1000;
}

int main(int argc, char **argv) {
    setvbuf(stdout, NULL, _IOLBF, 0);
    int device = argc == 3 ? open(argv[1], O_WRONLY | O_DIRECT) : -1;
    long rate = argc == 3 ? atol(argv[2]) : 0;
    off_t blocks = lseek(device, 0, SEEK_END) / block;
    uint64_t *words = aligned_alloc(4096, block), state;
    if (blocks < 1 || rate < 1 || !words || getrandom(&state, sizeof state, GRND_INSECURE) != sizeof state) {
        printf("CHURN needs a writable device and a positive rate\n");
        return 1;
    }
    long due = microseconds(), printed = 0;
    for (uint64_t count = 1;; count++) {
        for (size_t i = 0; i < block / sizeof *words; i++) { /* xorshift64 */
            state ^= state << 13;
            state ^= state >> 7;
            words[i] = state ^= state << 17;
        }
        while (pwrite(device, words, block, (off_t)(count * stride % (uint64_t)blocks) * block) != block) {
            printf("CHURN cannot write: %m\n");
            sleep(1);
        }
        long now = microseconds();
        if (now - printed >= second) {
            printf("CHURN %llu\n", (unsigned long long)count);
            printed = now;
        }
        due += block * 1000L / rate;
        if (due > now) usleep((useconds_t)(due - now));
        else if (now - due > second) due = now - second; /* Limit the burst after a pause. */
    }
}
