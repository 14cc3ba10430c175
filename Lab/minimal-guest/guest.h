/* guest.h - the interfaces of the minimal guest, a 32-bit program without an operating system (Tests/README.md).
 *
 * The guest has one thread and runs with interrupts disabled. An interrupt only ends a halt. Code that has to wait calls
 * wait_for_event(), which also serves the network. */
#ifndef APUS_GUEST_H
#define APUS_GUEST_H
#include <stdbool.h>

typedef unsigned char u8;
typedef unsigned short u16;
typedef unsigned u32;
typedef unsigned long long u64;

#define MILLISECOND 1000000ull
#define SECOND (1000 * MILLISECOND)
#define NEVER (~0ull)

#define OUT(type, port, value) __asm__ volatile("out %0, %1" ::"a"((type)(value)), "d"((u16)(port)) : "memory")
#define IN(type, port) ({ type value; __asm__ volatile("in %1, %0" : "=a"(value) : "d"((u16)(port))); value; })
#define REGISTER(type, address) (*(volatile type *)(address))

/* QEMU accesses the queues from other threads. */
static inline void memory_barrier(void) { __asm__ volatile("mfence" ::: "memory"); }

/* Big-endian integers, as the network and the journal use them. */
static inline u16 get16(const u8 *at) { return at[0] << 8 | at[1]; }
static inline u32 get32(const u8 *at) { return (u32)get16(at) << 16 | get16(at + 2); }
static inline void put16(u8 *at, u16 value) { at[0] = value >> 8, at[1] = value; }
static inline void put32(u8 *at, u32 value) { put16(at, value >> 16), put16(at + 2, value); }
static inline void put64(u8 *at, u64 value) { put32(at, value >> 32), put32(at + 4, value); }

/* main.c or steps.c */

/* Runs the guest. `options` is the command line. */
_Noreturn void run(const char *options);

/* library.c */

void copy(void *to, const void *from, u32 count);
void fill(void *to, u8 byte, u32 count);
bool equal(const void *left, const void *right, u32 count);
/* Returns page-aligned memory with undefined content. It is never freed. */
void *allocate(u32 count);
/* Advances `text` past `prefix` if it starts with it. */
bool skip(const char **text, const char *prefix);
/* Reads a decimal number and advances `text`. Returns `fallback` if there is no digit. */
u64 parse_number(const char **text, u64 fallback);
/* Writes `text` and a decimal number without a terminator, and returns the end. */
char *append(char *end, const char *text, u32 number);
/* These write to the serial port. */
void print(const char *text);
void print_number(const char *before, u32 number, const char *after);
/* Prints "ERROR reason" and halts. */
_Noreturn void fail(const char *reason);

/* board.c */

u32 pci_read(u32 function, u32 offset);
void pci_write16(u32 function, u32 offset, u16 value);
/* Returns the nanoseconds since the boot. The clock stops while the VM is paused. */
u64 now(void);
/* Halts until the next interrupt, at the latest until `deadline`, and then serves the network. */
void wait_for_event(u64 deadline);
/* Further work of wait_for_event(), or null. */
extern void (*after_event)(void);
/* Serves the network until `deadline`. Only this function acts on the power button, so a shutdown interrupts no disk request. */
void sleep_until(u64 deadline);

/* virtio.c */

enum { virtio_network = 1, virtio_block = 2 };
enum { buffer_has_next = 1, buffer_is_writable = 2 };

/* A split virtqueue (Virtio 1.2, 2.7). */
struct queue {
    volatile struct { u64 address; u32 length; u16 flags, next; } *buffers;
    volatile struct { u16 suppresses_interrupts, index, ring[]; } *available;
    volatile struct { u16 suppresses_notifications, index; struct { u32 id, length; } ring[]; } *used;
    u32 doorbell;
    u16 number, size;
};

/* Resets the device of this type with this index in PCI order, and negotiates `features`. Returns its registers, or 0 if it is missing. */
u32 virtio_open(u32 type, u32 index, u32 features);
/* Sets up a queue with at most `size` buffers. */
void virtio_add_queue(u32 device, struct queue *queue, u16 number, u16 size);
void virtio_start(u32 device);
u8 virtio_configuration(u32 device, u32 offset);
/* Passes a buffer to the device, which may ignore it until virtio_notify(). */
void virtio_offer(struct queue *queue, u16 id);
void virtio_notify(struct queue *queue);
/* Lowers the interrupt lines of all open devices. */
void virtio_acknowledge(void);

/* disk.c */

enum { sector_size = 512 };
enum disk_request { disk_read = 0, disk_write = 1, disk_flush = 4, disk_get_serial = 8 };
enum disk_cache { write_through, write_back };

/* Opens the virtio disk with this index, where 0 is /dev/vda of Linux. Returns null if it is missing. */
struct queue *disk_open(u32 index, enum disk_cache cache);
/* Starts a request in up to three buffers from `first` on. The header has the kind of request and the sector. */
void disk_submit(struct queue *disk, u16 first, volatile u64 header[2], void *data, u32 count, volatile u8 *status);
/* Executes one request without a timeout, and returns whether it succeeded. */
bool disk_execute(struct queue *disk, enum disk_request request, u64 sector, void *data, u32 count);

/* adapter.c */

enum { max_frame_size = 1518 };
extern u8 own_mac[6];

/* Opens the first virtio network adapter. Returns false if there is none. */
bool adapter_open(void);
/* Sends a frame. The transmit queue must not be full. */
void adapter_send(const u8 *frame, u32 length);
/* Replies to the frames that have arrived. */
void adapter_poll(void);

/* network.c */

extern u8 own_ipv4[4];

/* Derives the IP addresses from the MAC address, and announces the IPv4 address. */
void network_start(void);
/* Replaces a frame with its reply. Returns the length of the reply, or 0 if there is none. */
u32 network_reply(u8 *frame, u32 length);

/* tcp.c */

enum { echo_port = 7 };

/* Replaces a segment from the address `peer` with its reply, without a checksum. Returns the length of the reply, or 0. */
u32 tcp_reply(u8 *segment, u32 length, const u8 *peer, u32 peer_size);

/* bulk.c */

/* Starts bulk I/O in the background. `option` is the value of apus.bulk: the shortest period of each request in milliseconds. */
void bulk_start(const char *option);

/* journal.c */

/* Writes the journal. `option` is the value of apus.journal. */
_Noreturn void journal_run(const char *option);
#endif
