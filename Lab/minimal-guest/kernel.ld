/* A flat Multiboot kernel. The data has its own pages, because QEMU's emulator is slow to write to a page that also has code. */
OUTPUT_FORMAT(binary)
SECTIONS {
    . = 0x10000;
    .text : { *(.header) *(.text*) *(.rodata*) }
    . = ALIGN(4096);
    .data : { *(.data*) *(.bss*) BYTE(0) }
    ASSERT(. <= 0x1f000, "the kernel overlaps the options")
    /DISCARD/ : { *(*) }
}
