/* layout.h - the addresses that the boot sector and the kernel share. build.sh, image.sh and kernel.ld use the same values. */
#define KERNEL_ADDRESS 0x10000
/* The entry point follows the Multiboot header. */
#define ENTRY_ADDRESS (KERNEL_ADDRESS + 32)
/* After a boot from disk, the options are in the last 4 KiB of the kernel's 64 KiB. */
#define OPTIONS_ADDRESS (KERNEL_ADDRESS + 0xf000)
#define STACK_ADDRESS 0x80000
#define HEAP_ADDRESS 0x100000

/* The payload on the disk: the kernel, the options and random data. */
#define PAYLOAD_OFFSET (17 << 20)
#define PAYLOAD_SIZE (2 << 20)
