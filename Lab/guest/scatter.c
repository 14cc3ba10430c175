/* scatter DEVICE: writes all over a large device, so that its content follows from the number of completed steps.
 *
 * About ten times per second, a step fills 4 KiB that no other step writes, and then stores the number of steps in block 0.
 * Step 0 writes the last block. Prints "SCATTER from n" with the number that it finds at its start, and "SCATTER n" after each step.
 * Tests/SiteLabTests/Support/ScatterGuest.swift computes the same content. */
#define _GNU_SOURCE
#include <err.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

enum { block = 4096, regions = 128, stride = 17 * block };

int main(int argc, char **argv) {
    static char bytes[block] __attribute__((aligned(block)));
    setvbuf(stdout, NULL, _IOLBF, 0);
    int device = argc == 2 ? open(argv[1], O_RDWR | O_DIRECT | O_DSYNC) : -1;
    off_t size = lseek(device, 0, SEEK_END);
    if (pread(device, bytes, block, 0) != block) err(1, "cannot read the device");
    long step = atol(bytes);
    printf("SCATTER from %ld\n", step);
    for (;;) {
        memset(bytes, 1 + step % 255, block);
        off_t offset = size - step % regions * (size / regions) - step / regions * stride - block;
        if (pwrite(device, bytes, block, offset) != block) err(1, "cannot write step %ld", step);
        memset(bytes, 0, block);
        sprintf(bytes, "%ld", ++step);
        if (pwrite(device, bytes, block, 0) != block) err(1, "cannot write the number of steps");
        printf("SCATTER %ld\n", step);
        usleep(100000);
    }
}
