/* steps.c - a Multiboot guest whose disk content follows from one number. It boots in under a second and sleeps while it waits for I/O.
 *
 * The guest needs two virtio disks of at least 8 MiB, named root and data. About twice per second, it performs step N:
 *   1. It writes "step N" to block 1 + (N / 2 * 67) % 2039 of root (N is even) or data (N is odd). A block has 4 KiB, padded with dots.
 *   2. It writes the same text to block 0 of root. After a boot, it continues from that number.
 *   3. It prints "STEP N BOOT ID" on the serial port. The first line of a boot has the number that it found on the disk.
 * The driver negotiates no write cache, so a printed step is durable. The guest shuts down on the ACPI power button of a q35 machine.
 * Tests/ClusterTesting/VMs/DiskModel.swift computes the same content. */
typedef unsigned char u8;
typedef unsigned short u16;
typedef unsigned u32;
enum { block_size = 4096, queue_size = 4, request_read = 0, request_write = 1, request_serial = 8 };

__asm__(".text\n .long 0x1badb002, 0, -0x1badb002\n"
        ".globl _start\n _start: lgdt segments\n ljmp $8, $1f\n 1: mov $16, %ax\n mov %ax, %ds\n mov %ax, %es\n mov %ax, %ss\n"
        "mov $0x80000, %esp\n call run\n"
        "tick: push %eax\n mov $0x20, %al\n out %al, $0x20\n pop %eax\n iret\n"
        ".align 8\n table: .quad 0, 0x00cf9b000000ffff, 0x00cf93000000ffff\n segments: .word 23\n .long table\n");
void tick(void);

#define OUT(type, port, value) __asm__ volatile("out %0, %1" ::"a"((type)(value)), "d"((u16)(port)) : "memory")
#define IN(type, port) ({ type value; __asm__ volatile("in %1, %0" : "=a"(value) : "d"((u16)(port))); value; })
#define REGISTER(type, disk, offset) (*(volatile type *)((disk)->registers + (offset)))

/* A device with one split virtqueue (Virtio 1.2, 2.7). */
struct disk {
    struct { u32 address, high, length; u16 flags, next; } buffers[queue_size];
    struct { u16 flags, index, ring[queue_size + 2]; } available;
    struct { u16 flags, index; u32 ring[2 * queue_size + 1]; } used;
    u32 registers;
} __attribute__((aligned(16)));

/* QEMU's emulator is slow to write to a page that also has code. */
static char block[block_size] __attribute__((aligned(4096)));
static volatile struct disk *root, *data;

static void wait_for_tick(void) { __asm__ volatile("sti; hlt; cli" ::: "memory"); }
static void print(const char *text) { while (*text) OUT(u8, 0x3f8, *text++); }
static void fail(const char *reason) { for (print("ERROR "), print(reason), print("\n");;) wait_for_tick(); }

static char *append(char *end, const char *text, u32 number) {
    while (*text) *end++ = *text++;
    if (number > 9) end = append(end, "", number / 10);
    *end++ = '0' + number % 10;
    return end;
}

static int block_starts_with(const char *text) {
    for (int i = 0; text[i]; i++) if (block[i] != text[i]) return 0;
    return 1;
}

static u32 pci(u32 function, u32 offset) {
    OUT(u32, 0xcf8, 0x80000000 | function << 8 | offset);
    return IN(u32, 0xcfc);
}

/* The BIOS leaves the timer at 18 interrupts per second. */
static void enable_timer(void) {
    static u32 gates[40][2];
    for (int i = 32; i < 40; i++) gates[i][0] = 8 << 16 | ((u32)tick & 0xffff), gates[i][1] = ((u32)tick & 0xffff0000) | 0x8e00;
    struct __attribute__((packed)) { u16 limit; u32 base; } table = {sizeof gates - 1, (u32)gates};
    __asm__ volatile("lidt %0" ::"m"(table) : "memory");
    OUT(u8, 0x20, 0x11); OUT(u8, 0x21, 32); OUT(u8, 0x21, 4); OUT(u8, 0x21, 1); OUT(u8, 0x21, 0xfe);
}

static void transfer(volatile struct disk *disk, u32 type, u32 number) {
    volatile u32 header[4] = {type, 0, number * (block_size / 512), 0};
    volatile u8 status = 0xff;
    u32 parts[3][3] = {{(u32)header, sizeof header, 1}, {(u32)block, block_size, type == request_write ? 1 : 3}, {(u32)&status, 1, 2}};
    for (int i = 0; i < 3; i++) {
        disk->buffers[i].address = parts[i][0], disk->buffers[i].length = parts[i][1];
        disk->buffers[i].flags = parts[i][2], disk->buffers[i].next = i + 1;
    }
    __asm__ volatile("" ::: "memory");
    disk->available.index++;
    REGISTER(u16, disk, 0x3000) = 0;
    do wait_for_tick(); while (disk->used.index != disk->available.index);
    if (status) fail("a disk request failed");
}

/* QEMU puts the common configuration (Virtio 1.2, 4.1.4.3) at the start of BAR 4, and the notification register at 0x3000. */
static void open_disk(volatile struct disk *disk, u32 function) {
    disk->registers = pci(function, 0x20) & ~15;
    u32 command = pci(function, 4);
    OUT(u16, 0xcfc, command | 6);
    REGISTER(u8, disk, 20) = 0, REGISTER(u8, disk, 20) = 3;
    /* The only feature is VIRTIO_F_VERSION_1. */
    for (u32 word = 0; word < 2; word++) REGISTER(u32, disk, 8) = word, REGISTER(u32, disk, 12) = word;
    REGISTER(u8, disk, 20) = 11;
    disk->available.flags = 1;
    REGISTER(u16, disk, 24) = queue_size;
    REGISTER(u32, disk, 32) = (u32)disk->buffers;
    REGISTER(u32, disk, 40) = (u32)&disk->available;
    REGISTER(u32, disk, 48) = (u32)&disk->used;
    REGISTER(u16, disk, 28) = 1;
    REGISTER(u8, disk, 20) = 15;
}

static void find_disks(void) {
    static volatile struct disk disks[16];
    int count = 0;
    for (u32 function = 0; function < 64 << 8 && count < 16; function++) {
        u32 id = pci(function, 0);
        if (id != 0x10011af4 && id != 0x10421af4) continue;
        volatile struct disk *disk = &disks[count++];
        open_disk(disk, function);
        transfer(disk, request_serial, 0);
        if (block_starts_with("root")) root = disk;
        if (block_starts_with("data")) data = disk;
        if (root && data) return;
    }
    fail("the disk root or data is missing");
}

void run(void) {
    u32 boot = __builtin_ia32_rdtsc(), step = 0;
    u16 acpi = pci(31 << 3, 0x40) & 0xff80;
    OUT(u16, acpi + 2, 0x100);
    enable_timer();
    find_disks();
    transfer(root, request_read, 0);
    if (block_starts_with("step ")) for (char *digit = block + 5; *digit != '.'; digit++) step = step * 10 + *digit - '0';
    for (;;) {
        *append(append(block, "STEP ", step), " BOOT ", boot) = 0;
        print(block), print("\n");
        for (int i = 0; i < 7; i++) wait_for_tick();
        while (IN(u16, acpi) & 0x100) { OUT(u16, acpi + 4, 0x2000); wait_for_tick(); }
        for (char *end = append(block, "step ", ++step); end < block + block_size; end++) *end = '.';
        transfer(step % 2 ? data : root, request_write, 1 + step / 2 * 67 % 2039);
        transfer(root, request_write, 0);
    }
}
