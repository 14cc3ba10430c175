/* steps.c - the step guest, a variant of the minimal guest whose disk content follows from one number. It does not use the network.
 *
 * The guest needs two virtio disks of at least 8 MiB, named root and data. About twice per second, it performs step N:
 *   1. It writes "step N" to block 1 + (N / 2 * 67) % 2039 of root (N is even) or data (N is odd). A block has 4 KiB, padded with dots.
 *   2. It writes the same text to block 0 of root. After a boot, it continues from that number.
 *   3. It prints "STEP N BOOT ID" on the serial port. The first line of a boot has the number that it found on the disk.
 * The disks have no write cache, so a printed step is durable. The guest shuts down between two steps on the ACPI power button.
 * Tests/ClusterTesting/VMs/DiskModel.swift computes the same content. */
#include "guest.h"

enum { block_size = 4096 };

static char block[block_size];
static struct queue *root, *data;

static void transfer(struct queue *disk, enum disk_request request, u32 number) {
    if (!disk_execute(disk, request, number * (block_size / sector_size), block, block_size)) fail("a disk request failed");
}

static void find_disks(void) {
    for (u32 index = 0; !root || !data; index++) {
        struct queue *disk = disk_open(index, write_through);
        if (!disk) fail("the disk root or data is missing");
        transfer(disk, disk_get_serial, 0);
        if (equal(block, "root", 4)) root = disk;
        if (equal(block, "data", 4)) data = disk;
    }
}

void run(const char *options) {
    (void)options;
    u32 boot = __builtin_ia32_rdtsc();
    find_disks();
    transfer(root, disk_read, 0);
    const char *text = block;
    for (u32 step = skip(&text, "step ") ? parse_number(&text, 0) : 0;;) {
        print_number("STEP ", step, " BOOT ");
        print_number("", boot, "\n");
        sleep_until(now() + 490 * MILLISECOND);
        fill(block, '.', block_size);
        append(block, "step ", ++step);
        transfer(step % 2 ? data : root, disk_write, 1 + step / 2 * 67 % 2039);
        transfer(root, disk_write, 0);
    }
}
