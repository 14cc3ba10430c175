/* frames.c - the smallest guest with a network: a kernel for Multiboot, on i440FX with one virtio adapter.
 *
 * Guest N has the address 52:54:00:00:00:0N, N from 1 to 4. It asks each other one 20 times a second with numbered frames, answers theirs, and
 * says once a second of each that has answered in it: "PEER 2 ANSWERED 140 LOST 0". With tag=NN on its command line it asks in that VLAN.
 * A guest with a higher number asks nobody. Each sends back the UDP datagrams that come to its address; it knows no ARP. */
typedef unsigned char u8;
typedef unsigned short u16;
typedef unsigned u32;
enum { guests = 4, max_slots = 1024, header = 10, room = 2048, ticks_a_second = 20 };

__asm__(".section .text.head, \"ax\"\n .long 0x1badb002, 0, -0x1badb002\n"
        ".globl _start\n _start: lgdt segments\n ljmp $8, $1f\n 1: mov $16, %ax\n mov %ax, %ds\n mov %ax, %es\n mov %ax, %ss\n"
        "mov $0x80000, %esp\n push %ebx\n call run\n"
        "tick: push %eax\n mov $0x20, %al\n out %al, $0x20\n pop %eax\n iret\n"
        ".align 8\n table: .quad 0, 0x00cf9b000000ffff, 0x00cf93000000ffff\n segments: .word 23\n .long table\n .text\n");
void tick(void);

static void out8(u16 port, u8 value) { __asm__ volatile("outb %0, %1" ::"a"(value), "Nd"(port) : "memory"); }
static void out16(u16 port, u16 value) { __asm__ volatile("outw %0, %1" ::"a"(value), "Nd"(port) : "memory"); }
static void out32(u16 port, u32 value) { __asm__ volatile("outl %0, %1" ::"a"(value), "Nd"(port) : "memory"); }
static u8 in8(u16 port) {
    u8 value;
    __asm__ volatile("inb %1, %0" : "=a"(value) : "Nd"(port));
    return value;
}
static u16 in16(u16 port) {
    u16 value;
    __asm__ volatile("inw %1, %0" : "=a"(value) : "Nd"(port));
    return value;
}
static u32 in32(u16 port) {
    u32 value;
    __asm__ volatile("inl %1, %0" : "=a"(value) : "Nd"(port));
    return value;
}

static void say(const char *text) { while (*text) out8(0x3f8, *text++); }
static void say_number(u32 number) {
    if (number > 9) say_number(number / 10);
    out8(0x3f8, '0' + number % 10);
}

/* Virtio 1.2, 2.7.2: the layout of legacy devices. The device determines the size of each queue. */
static struct queue {
    int slots;
    volatile struct { u32 address, high, length; u16 flags, next; } *buffers;
    volatile struct { u16 flags, index, ring[]; } *available;
    volatile struct { u16 flags, index; struct { u32 slot, length; } ring[]; } *used;
} queues[2];
static u8 queue_memory[2][32 * max_slots] __attribute__((aligned(4096)));
static u8 frames[2][max_slots][room];
static u16 ports;

static void offer(int queue, int slot, u32 length) {
    queues[queue].buffers[slot].address = (u32)frames[queue][slot];
    queues[queue].buffers[slot].length = length;
    queues[queue].buffers[slot].flags = queue == 0 ? 2 : 0;
    queues[queue].available->ring[queues[queue].available->index % queues[queue].slots] = slot;
    __asm__ volatile("" ::: "memory");
    queues[queue].available->index++;
}

static u32 pci(int device, int place) {
    out32(0xcf8, 0x80000000 | device << 11 | place);
    return in32(0xcfc);
}

static void open_queue(int number) {
    struct queue *queue = &queues[number];
    out16(ports + 14, number);
    queue->slots = in16(ports + 12);
    queue->buffers = (void *)queue_memory[number];
    queue->available = (void *)&queue->buffers[queue->slots];
    queue->used = (void *)(((u32)&queue->available->ring[queue->slots + 1] + 4095) & ~4095);
    queue->available->flags = 1;
    out32(ports + 8, (u32)queue->buffers >> 12);
}

/* Returns the last byte of its address. */
static int open_adapter(void) {
    int device = 0;
    while (device < 31 && pci(device, 0) != 0x10001af4) device++;
    ports = pci(device, 0x10) & 0xfffc;
    u32 command = pci(device, 4);
    out32(0xcfc, command | 5);
    out8(ports + 18, 3);
    open_queue(0), open_queue(1);
    for (int slot = 0; slot < queues[0].slots; slot++) offer(0, slot, room);
    out8(ports + 18, 7);
    return in8(ports + 25);
}

static void start_ticking(void) {
    static u32 gates[33][2];
    gates[32][0] = 8 << 16 | ((u32)tick & 0xffff);
    gates[32][1] = ((u32)tick & 0xffff0000) | 0x8e00;
    struct __attribute__((packed)) { u16 limit; u32 base; } place = {sizeof gates - 1, (u32)gates};
    __asm__ volatile("lidt %0" ::"m"(place) : "memory");
    out8(0x20, 0x11), out8(0x21, 32), out8(0x21, 4), out8(0x21, 1), out8(0x21, 0xfe);
    out8(0x43, 0x34), out8(0x40, 1193182 / ticks_a_second & 0xff), out8(0x40, 1193182 / ticks_a_second >> 8);
}

/* The type of the lab's frames, then whether it is an answer, and its number. */
static void send(int to, int from, int tag, int is_answer, u32 number) {
    int slot = queues[1].available->index % queues[1].slots;
    u8 *at = frames[1][slot] + header;
    for (int end = 0; end < 2; end++, at += 6) at[0] = 0x52, at[1] = 0x54, at[2] = at[3] = at[4] = 0, at[5] = end ? from : to;
    if (tag) *at++ = 0x81, *at++ = 0, *at++ = tag >> 8, *at++ = tag;
    *at++ = 0x88, *at++ = 0xb5, *at++ = is_answer;
    *(u32 *)at = number;
    offer(1, slot, header + 64);
}

static void swap(u8 *one, int length) {
    for (u8 *other = one + length, kept; length--; one++, other++) kept = *one, *one = *other, *other = kept;
}

/* Of IPv4 without options. The sums over addresses and ports stay what they are. */
static void echo(const u8 *frame, u32 length) {
    int slot = queues[1].available->index % queues[1].slots;
    u8 *answer = frames[1][slot] + header;
    for (u32 i = 0; i < length - header; i++) answer[i] = frame[i];
    swap(answer, 6), swap(answer + 26, 4), swap(answer + 34, 2);
    offer(1, slot, length);
}

void run(u32 *boot) {
    static struct { u32 first, last, count, told; } peers[guests + 1];
    int tag = 0;
    for (const char *word = (const char *)boot[4]; *word; word++)
        if (*word == '=') tag = (word[1] - '0') * 10 + word[2] - '0';
    int own = open_adapter();
    start_ticking();
    say("BOOTED\n");
    u16 seen = 0;
    for (u32 number = 1;; number++) {
        for (; seen != queues[0].used->index; seen++) {
            int slot = queues[0].used->ring[seen % queues[0].slots].slot;
            u8 *frame = frames[0][slot] + header, *rest = frame + (frame[12] == 0x81 ? 16 : 12);
            int from = frame[11];
            u32 theirs = *(u32 *)(rest + 3);
            if (frame[5] == own && rest[0] == 0x88 && rest[1] == 0xb5 && from <= guests) {
                if (!rest[2]) send(from, own, frame[12] == 0x81 ? (frame[14] & 15) << 8 | frame[15] : 0, 1, theirs);
                else {
                    if (!peers[from].count++) peers[from].first = theirs;
                    if (theirs > peers[from].last) peers[from].last = theirs;
                }
            }
            if (frame[0] == 0x52 && frame[5] == own && frame[12] == 8 && frame[13] == 0 && frame[14] == 0x45 && frame[23] == 17)
                echo(frame, queues[0].used->ring[seen % queues[0].slots].length);
            offer(0, slot, room);
        }
        for (int peer = 1; peer <= guests && own <= guests; peer++) {
            if (peer != own) send(peer, own, tag, 0, number);
            if (number % ticks_a_second || peers[peer].count == peers[peer].told) continue;
            u32 asked = peers[peer].last - peers[peer].first + 1;
            peers[peer].told = peers[peer].count;
            say("PEER "), say_number(peer), say(" ANSWERED "), say_number(peers[peer].count);
            say(" LOST "), say_number(asked > peers[peer].count ? asked - peers[peer].count : 0), say("\n");
        }
        out16(ports + 16, 0), out16(ports + 16, 1);
        __asm__ volatile("sti; hlt; cli" ::: "memory");
    }
}
