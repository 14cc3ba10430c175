/* main.c - the default guest of the lab tests. It serves the network, and writes a journal with the option apus.journal. */
#include "guest.h"

/* Returns the value of apus.journal, or null. Any other workload requires the Linux guest. */
static const char *find_journal_option(const char *options) {
    const char *value = 0;
    while (*options) {
        if (skip(&options, "apus.journal=")) value = options;
        else if (skip(&options, "apus.")) fail("the minimal guest supports only the option apus.journal");
        while (*options && *options++ != ' ') {}
    }
    return value;
}

/* Prints "BOOTED SECONDS ADDRESS", like the Linux guest. */
static void print_boot_line(bool has_network) {
    u32 hundredths = (u32)(now() >> 7) / (u32)(10 * MILLISECOND >> 7);
    print_number("BOOTED ", hundredths / 100, hundredths % 100 < 10 ? ".0" : ".");
    print_number("", hundredths % 100, " ");
    for (int i = 0; has_network && i < 4; i++) print_number(i ? "." : "", own_ipv4[i], "");
    print("\n");
}

void run(const char *options) {
    const char *journal = find_journal_option(options);
    bool has_network = adapter_open();
    if (has_network) network_start();
    print_boot_line(has_network);
    if (journal) journal_run(journal);
    for (;;) sleep_until(NEVER);
}
