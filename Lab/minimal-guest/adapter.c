/* adapter.c - the virtio-net driver (Virtio 1.2, 5.1). It uses one queue pair and no offloads, and the device passes all frames. */
#include "guest.h"

enum { feature_mac = 1 << 5, header_size = 12, buffer_size = 2048, max_queue_size = 1024 };

u8 own_mac[6];
static struct queue receive, transmit;
/* The position in the used ring of the next frame to process. */
static u16 next_received;

static u8 *buffer(struct queue *queue, u16 id) { return (u8 *)(u32)queue->buffers[id].address; }

static void add_queue(u32 device, struct queue *queue, u16 number, u16 flags) {
    virtio_add_queue(device, queue, number, max_queue_size);
    u32 memory = (u32)allocate(queue->size * buffer_size);
    for (u16 id = 0; id < queue->size; id++) {
        queue->buffers[id].address = memory + id * buffer_size;
        queue->buffers[id].length = buffer_size;
        queue->buffers[id].flags = flags;
    }
}

bool adapter_open(void) {
    u32 device = virtio_open(virtio_network, 0, feature_mac);
    if (!device) return false;
    for (int i = 0; i < 6; i++) own_mac[i] = virtio_configuration(device, i);
    add_queue(device, &receive, 0, buffer_is_writable);
    add_queue(device, &transmit, 1, 0);
    for (u16 id = 0; id < receive.size; id++) virtio_offer(&receive, id);
    virtio_start(device);
    virtio_notify(&receive);
    return true;
}

/* QEMU completes transmissions in order, so the buffers form a ring. */
void adapter_send(const u8 *frame, u32 length) {
    u16 id = transmit.available->index % transmit.size;
    fill(buffer(&transmit, id), 0, header_size);
    copy(buffer(&transmit, id) + header_size, frame, length);
    transmit.buffers[id].length = header_size + length;
    virtio_offer(&transmit, id);
    virtio_notify(&transmit);
}

static bool transmit_queue_is_full(void) { return (u16)(transmit.available->index - transmit.used->index) == transmit.size; }

/* Returns whether a transmit buffer is free. If none is, the device interrupts when it frees one. */
static bool can_send(void) {
    transmit.available->suppresses_interrupts = !transmit_queue_is_full();
    memory_barrier();
    return transmit.available->suppresses_interrupts || !transmit_queue_is_full();
}

void adapter_poll(void) {
    if (!receive.size) return;
    /* Frames that arrive later raise another interrupt. */
    u16 start = next_received, end = receive.used->index;
    for (; next_received != end && can_send(); next_received++) {
        u16 id = receive.used->ring[next_received % receive.size].id;
        u32 length = receive.used->ring[next_received % receive.size].length - header_size;
        u8 *frame = buffer(&receive, id) + header_size;
        u32 reply_length = length <= max_frame_size ? network_reply(frame, length) : 0;
        if (reply_length) adapter_send(frame, reply_length);
        virtio_offer(&receive, id);
    }
    if (next_received != start) virtio_notify(&receive);
}
