/* disk.c - the virtio-blk driver (Virtio 1.2, 5.2). */
#include "guest.h"

enum { feature_flush = 1 << 9 };

struct queue *disk_open(u32 index, enum disk_cache cache) {
    /* QEMU disables its write cache for a driver that cannot flush. */
    u32 device = virtio_open(virtio_block, index, cache == write_back ? feature_flush : 0);
    if (!device) return 0;
    struct queue *disk = allocate(sizeof *disk);
    virtio_add_queue(device, disk, 0, 64);
    virtio_start(device);
    return disk;
}

static void describe(struct queue *disk, u16 id, volatile void *address, u32 length, u16 flags) {
    disk->buffers[id].address = (u32)address;
    disk->buffers[id].length = length;
    disk->buffers[id].flags = flags;
    disk->buffers[id].next = id + 1;
}

void disk_submit(struct queue *disk, u16 first, volatile u64 header[2], void *data, u32 count, volatile u8 *status) {
    u16 id = first;
    describe(disk, id++, header, 2 * sizeof *header, buffer_has_next);
    if (count) describe(disk, id++, data, count, buffer_has_next | (header[0] == disk_write ? 0 : buffer_is_writable));
    describe(disk, id, status, 1, buffer_is_writable);
    virtio_offer(disk, first);
    virtio_notify(disk);
}

bool disk_execute(struct queue *disk, enum disk_request request, u64 sector, void *data, u32 count) {
    volatile u64 header[2] = {request, sector};
    volatile u8 status = 0xff;
    disk_submit(disk, 0, header, data, count, &status);
    /* Wait at least once, so that a series of fast requests cannot starve the network. */
    do wait_for_event(NEVER);
    while (disk->used->index != disk->available->index);
    return status == 0;
}
