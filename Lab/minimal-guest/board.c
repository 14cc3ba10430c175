/* board.c - interrupts, time and the power button of QEMU's q35 and i440FX machines. There is no periodic timer. */
#include "guest.h"

/* The PICs pass the timer (IRQ 0), the cascade (2), ACPI (9), and the lines that the BIOS assigns to PCI (10 and 11). */
enum { first_pic_mask = 0xfa, second_pic_mask = 0xf1 };
enum { pit_command = 0x43, pit_counter = 0x40, pit_one_shot = 0x30, pit_tick_ns = 838 };
enum { apic_timer = 0xfee00320, apic_initial_count = 0xfee00380, apic_current_count = 0xfee00390, apic_divisor = 0xfee003e0 };
enum { acpi_status = 0, acpi_enable = 2, acpi_control = 4, acpi_power_button = 0x100, acpi_power_off = 0x2000 };

/* start.S has the handlers. on_timer clears the flag. */
void on_timer(void), on_interrupt(void);
volatile bool timer_is_armed;

static u16 acpi;
static bool power_button_was_pressed;

u32 pci_read(u32 function, u32 offset) {
    OUT(u32, 0xcf8, 0x80000000 | function << 8 | offset);
    return IN(u32, 0xcfc);
}

void pci_write16(u32 function, u32 offset, u16 value) {
    OUT(u32, 0xcf8, 0x80000000 | function << 8 | offset);
    OUT(u16, 0xcfc, value);
}

static void on_exception(void) { fail("CPU exception"); }

static void start_interrupts(void) {
    enum { first_irq = 32, vector_count = first_irq + 16 };
    static u32 gates[vector_count][2];
    for (int vector = 0; vector < vector_count; vector++) {
        u32 handler = (u32)(vector < first_irq ? on_exception : vector == first_irq ? on_timer : on_interrupt);
        gates[vector][0] = 8 << 16 | (handler & 0xffff);
        gates[vector][1] = (handler & 0xffff0000) | 0x8e00;
    }
    struct __attribute__((packed)) { u16 limit; void *base; } table = {sizeof gates - 1, gates};
    __asm__ volatile("lidt %0" ::"m"(table) : "memory");

    /* Both PICs use automatic EOI. */
    OUT(u8, 0x20, 0x11); OUT(u8, 0x21, first_irq); OUT(u8, 0x21, 4); OUT(u8, 0x21, 3); OUT(u8, 0x21, first_pic_mask);
    OUT(u8, 0xa0, 0x11); OUT(u8, 0xa1, first_irq + 8); OUT(u8, 0xa1, 2); OUT(u8, 0xa1, 3); OUT(u8, 0xa1, second_pic_mask);
}

/* The clock is the masked, periodic timer of the local APIC. QEMU runs it at 1 GHz, so with a divisor of 128 it wraps after 549 s. */
static void start_clock(void) {
    REGISTER(u32, apic_timer) = 3 << 16;
    REGISTER(u32, apic_divisor) = 10;
    REGISTER(u32, apic_initial_count) = ~0u;
}

u64 now(void) {
    static u64 ticks;
    ticks += ~REGISTER(u32, apic_current_count) - (u32)ticks;
    return ticks * 128;
}

/* Requests an interrupt at `deadline`, or after 50 ms if that is earlier, because the PIT has only 16 bits. */
static void arm_timer(u64 deadline) {
    static u64 armed_for;
    if (timer_is_armed && armed_for <= deadline) return;
    u64 time = now();
    u32 delay = deadline <= time ? 0 : deadline - time < 50 * MILLISECOND ? deadline - time : 50 * MILLISECOND;
    u32 count = delay / pit_tick_ns + 1;
    OUT(u8, pit_command, pit_one_shot); OUT(u8, pit_counter, count); OUT(u8, pit_counter, count >> 8);
    armed_for = time + delay;
    timer_is_armed = true;
}

/* start.S calls this before run(). */
void board_start(void) {
    start_interrupts();
    start_clock();
    /* This ends the periodic mode that the BIOS has set. */
    arm_timer(0);
    enum { ich9_lpc = 31 << 3, piix4_power = 1 << 3 | 3 };
    acpi = pci_read(pci_read(ich9_lpc, 0) == 0x29188086 ? ich9_lpc : piix4_power, 0x40) & 0xffc0;
    OUT(u16, acpi + acpi_enable, acpi_power_button);
}

void (*after_event)(void);

void wait_for_event(u64 deadline) {
    if (deadline != NEVER) arm_timer(deadline);
    /* The first PIC detects only edges of the second, whose output stays high if two requests overlap. Masking creates a new edge. */
    OUT(u8, 0xa1, 0xff); OUT(u8, 0xa1, second_pic_mask);
    __asm__ volatile("sti; hlt; cli" ::: "memory");
    virtio_acknowledge();
    if (IN(u16, acpi + acpi_status) & acpi_power_button) {
        OUT(u16, acpi + acpi_status, acpi_power_button);
        power_button_was_pressed = true;
    }
    adapter_poll();
    if (after_event) after_event();
}

void sleep_until(u64 deadline) {
    while (!power_button_was_pressed && now() < deadline) wait_for_event(deadline);
    if (!power_button_was_pressed) return;
    print("POWEROFF\n");
    OUT(u16, acpi + acpi_control, acpi_power_off);
    for (;;) __asm__ volatile("hlt");
}
