/* virtio.c - the PCI transport of Virtio 1.2, with line interrupts. */
#include "guest.h"

/* QEMU puts all registers at fixed offsets in BAR 4. The first ones are the common configuration (Virtio 1.2, 4.1.4.3). */
enum {
    feature_select = 8, driver_features = 12, device_status = 20, queue_select = 22, queue_size = 24, queue_enable = 28,
    queue_buffers = 32, queue_available = 40, queue_used = 48,
    interrupt_status = 0x1000, device_configuration = 0x2000, doorbells = 0x3000,
};
enum { status_driver = 3, status_features_ok = 11, status_driver_ok = 15 };
enum { max_devices = 32 };

static u32 devices[max_devices], device_count;

/* Returns the PCI function of a device, or 0. Linux names its devices in the same order. */
static u32 find(u32 type, u32 index) {
    u32 modern = (0x1040 + type) << 16 | 0x1af4, transitional = (0xfff + type) << 16 | 0x1af4, last_bus = 0;
    for (u32 function = 0; function >> 8 <= last_bus; function++) {
        u32 id = pci_read(function, 0);
        if (id == ~0u) {
            if (function % 8 == 0) function += 7;
        } else if (id == modern || id == transitional) {
            if (index-- == 0) return function;
        } else if (pci_read(function, 8) >> 16 == 0x0604) {
            u32 subordinate_bus = pci_read(function, 0x18) >> 16 & 255;
            if (subordinate_bus > last_bus) last_bus = subordinate_bus;
        }
    }
    return 0;
}

u32 virtio_open(u32 type, u32 index, u32 features) {
    u32 function = find(type, index);
    if (!function) return 0;
    if (pci_read(function, 0x24)) fail("the registers of a virtio device are above 4 GiB");
    if (device_count == max_devices) fail("too many virtio devices");
    u32 device = devices[device_count++] = pci_read(function, 0x20) & ~15;
    /* Enable memory access and bus mastering. */
    pci_write16(function, 4, pci_read(function, 4) | 6);
    REGISTER(u8, device + device_status) = 0;
    REGISTER(u8, device + device_status) = status_driver;
    REGISTER(u32, device + feature_select) = 0;
    REGISTER(u32, device + driver_features) = features;
    /* Feature 32 is VIRTIO_F_VERSION_1. */
    REGISTER(u32, device + feature_select) = 1;
    REGISTER(u32, device + driver_features) = 1;
    REGISTER(u8, device + device_status) = status_features_ok;
    return device;
}

static void *allocate_zeroed(u32 count) {
    void *memory = allocate(count);
    fill(memory, 0, count);
    return memory;
}

void virtio_add_queue(u32 device, struct queue *queue, u16 number, u16 size) {
    REGISTER(u16, device + queue_select) = number;
    u16 limit = REGISTER(u16, device + queue_size);
    queue->size = size < limit ? size : limit;
    queue->number = number;
    queue->doorbell = device + doorbells + 4 * number;
    queue->buffers = allocate_zeroed(16 * queue->size);
    queue->available = allocate_zeroed(6 + 2 * queue->size);
    queue->used = allocate_zeroed(6 + 8 * queue->size);
    REGISTER(u16, device + queue_size) = queue->size;
    REGISTER(u32, device + queue_buffers) = (u32)queue->buffers;
    REGISTER(u32, device + queue_available) = (u32)queue->available;
    REGISTER(u32, device + queue_used) = (u32)queue->used;
    REGISTER(u16, device + queue_enable) = 1;
}

void virtio_start(u32 device) { REGISTER(u8, device + device_status) = status_driver_ok; }
u8 virtio_configuration(u32 device, u32 offset) { return REGISTER(u8, device + device_configuration + offset); }

void virtio_offer(struct queue *queue, u16 id) {
    queue->available->ring[queue->available->index % queue->size] = id;
    memory_barrier();
    queue->available->index++;
}

void virtio_notify(struct queue *queue) {
    memory_barrier();
    if (!queue->used->suppresses_notifications) REGISTER(u16, queue->doorbell) = queue->number;
}

void virtio_acknowledge(void) {
    for (u32 i = 0; i < device_count; i++) (void)REGISTER(u8, devices[i] + interrupt_status);
}
