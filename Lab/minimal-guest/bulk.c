/* bulk.c - keeps 12 reads and 4 writes of 1 MiB in flight on the second virtio disk, whose first 32 MiB it overwrites. */
#include "guest.h"

enum { request_count = 16, write_count = 4, request_size = 1 << 20 };

static struct queue *disk;
static u64 period;
static u16 completed;
static u8 *read_buffer, *write_buffer;
static struct { volatile u64 header[2]; volatile u8 status; bool is_busy; u64 due; } requests[request_count];

static void submit(u16 number) {
    bool is_write = number < write_count;
    requests[number].header[0] = is_write ? disk_write : disk_read;
    /* QEMU would merge adjacent requests. */
    requests[number].header[1] = number * 2 * (request_size / sector_size);
    requests[number].is_busy = true;
    requests[number].due = now() + period;
    disk_submit(disk, 3 * number, requests[number].header, is_write ? write_buffer : read_buffer, request_size, &requests[number].status);
}

static void poll(void) {
    for (; completed != disk->used->index; completed++) requests[disk->used->ring[completed % disk->size].id / 3].is_busy = false;
    u64 time = now();
    for (u16 number = 0; number < request_count; number++)
        if (!requests[number].is_busy && time >= requests[number].due) submit(number);
}

void bulk_start(const char *option) {
    period = parse_number(&option, 0) * MILLISECOND;
    if (*option && *option != ' ') fail("invalid value of apus.bulk");
    if (!(disk = disk_open(1, write_back))) fail("apus.bulk needs a second disk");
    read_buffer = allocate(request_size);
    write_buffer = allocate(request_size);
    fill(write_buffer, 0xb5, request_size);
    after_event = poll;
    poll();
    print("BULK\n");
}
