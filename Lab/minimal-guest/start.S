/* start.S - the Multiboot header, the entry point and the interrupt handlers. */
#include "layout.h"

        .section .header, "ax"
        /* Flag 16: the header contains the load addresses (Multiboot 0.6.96, 3.1.3). */
        .long 0x1badb002, 1 << 16, -(0x1badb002 + (1 << 16))
        .long KERNEL_ADDRESS, KERNEL_ADDRESS, 0, 0, ENTRY_ADDRESS

        /* EBX points to the Multiboot information, which has the command line at offset 16. */
        lgdt %cs:segment_table
        ljmp $8, $1f
1:      mov $16, %ax
        mov %ax, %ds
        mov %ax, %es
        mov %ax, %ss
        mov $STACK_ADDRESS, %esp
        cld
        call board_start
        push 16(%ebx)
        call run

        .globl on_timer, on_interrupt
on_timer:
        movb $0, timer_is_armed
on_interrupt:
        /* Return with interrupts disabled, because a PCI device holds its line until the guest acknowledges it. */
        andl $~0x200, 8(%esp)
        iret

        .align 8
segments:
        .quad 0, 0x00cf9b000000ffff, 0x00cf93000000ffff
segment_table:
        .word 23
        .long segments
