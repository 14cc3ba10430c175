/* boot-sector.S - reads the payload through the BIOS, verifies its checksum and starts the kernel in it. */
#include "layout.h"
#define CHUNK_SIZE 0x10000
#define CRC_TABLE 0x1000

        .code16
        ljmp $0, $1f
1:      xor %ax, %ax
        mov %ax, %ds
        mov %ax, %ss
        mov $0x7000, %sp
        cld

        /* The checksum is the CRC of cksum(1). */
        xor %ebx, %ebx
1:      mov %ebx, %eax
        shl $24, %eax
        mov $8, %cx
2:      shl %eax
        jnc 3f
        xor $0x04c11db7, %eax
3:      loop 2b
        mov %eax, CRC_TABLE(, %ebx, 4)
        inc %bl
        jnz 1b

        /* EDI has the CRC, and DL the boot drive. The first chunk stays in memory, and the others share a buffer behind it. */
        xor %edi, %edi
read:   mov $request, %si
        mov $0x42, %ah
        int $0x13
        jc damaged
        mov segment, %es
        xor %si, %si
        xor %cx, %cx
        call add_to_crc
        movw $(KERNEL_ADDRESS + CHUNK_SIZE) >> 4, segment
        addl $CHUNK_SIZE / 512, sector
        cmpl $(PAYLOAD_OFFSET + PAYLOAD_SIZE) / 512, sector
        jb read

        /* cksum(1) appends the size without its leading zero bytes. */
        push %ds
        pop %es
        mov $size, %si
        mov $3, %cx
        call add_to_crc
        not %edi
        cmp checksum, %edi
        jne damaged

        cli
        lgdt segment_table
        mov %cr0, %eax
        or $1, %al
        mov %eax, %cr0
        mov $command_line - 16, %ebx
        ljmpl $8, $ENTRY_ADDRESS

/* Adds CX bytes at ES:SI to the CRC in EDI. CX = 0 means 64 KiB. */
add_to_crc:
        mov %edi, %eax
        shr $24, %eax
        xor %es:(%si), %al
        shl $8, %edi
        xor CRC_TABLE(, %eax, 4), %edi
        inc %si
        loop add_to_crc
        ret

damaged:
        mov $message, %si
        mov $message_end - message, %cx
        mov $0x3f8, %dx
        rep outsb
1:      cli
        hlt
        jmp 1b

message:
        .ascii "ERROR the boot disk is unreadable or damaged\n"
message_end:
size:   .long PAYLOAD_SIZE
command_line:
        .long OPTIONS_ADDRESS

        /* The disk address packet of INT 13h, function 42h. */
request:
        .word 16, CHUNK_SIZE / 512, 0
segment:
        .word KERNEL_ADDRESS >> 4
sector: .quad PAYLOAD_OFFSET / 512

segments:
        .quad 0, 0x00cf9b000000ffff
segment_table:
        .word 15
        .long segments

        /* image.sh writes the checksum. */
        .org 436
checksum:
        .long 0
        .org 510
        .word 0xaa55
