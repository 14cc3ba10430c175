/* main.c - the default guest of the lab tests. It serves the network, and runs the workloads apus.journal and apus.bulk. */
#include "guest.h"

/* The values of the options, or null. */
static const char *journal, *bulk;

/* Any other workload requires the Linux guest. */
static void parse(const char *options) {
    while (*options) {
        if (skip(&options, "apus.journal=")) journal = options;
        else if (skip(&options, "apus.bulk=")) bulk = options;
        else if (skip(&options, "apus.")) fail("the minimal guest supports only the options apus.journal and apus.bulk");
        while (*options && *options++ != ' ') {}
    }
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
    parse(options);
    bool has_network = adapter_open();
    if (has_network) network_start();
    print_boot_line(has_network);
    if (bulk) bulk_start(bulk);
    if (journal) journal_run(journal);
    for (;;) sleep_until(bulk ? now() + 50 * MILLISECOND : NEVER);
}
