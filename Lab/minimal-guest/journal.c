/* journal.c - writes the same journal and serial lines as Lab/guest/journal.c. Lab/guest/journal.h describes the records. */
#include "guest.h"

enum { version_at = 8, crc_at = 12, boot_id_at = 16, sequence_at = 32, time_at = 40, first_sequence_at = 48, previous_crc_at = 56 };
enum { record_version = 1, max_disks = 8, sectors_per_read = 2048 };

static struct queue *disks[max_disks];
static u32 disk_count, slot_count, interval_ms;
static u64 first_sector;
/* The newest record on the disks. No test writes more than 2^32 records. */
static u32 last_sequence, last_crc;
static u32 crc_table[256];

static void fill_crc_table(void) {
    for (u32 byte = 0; byte < 256; byte++) {
        u32 crc = byte;
        for (int bit = 0; bit < 8; bit++) crc = crc >> 1 ^ (0xedb88320 & -(crc & 1));
        crc_table[byte] = crc;
    }
}

/* Clears the checksum field of a record, and returns the checksum that belongs there. */
static u32 compute_crc(u8 *record) {
    u32 crc = ~0u;
    put32(record + crc_at, 0);
    for (int i = 0; i < sector_size; i++) crc = crc >> 8 ^ crc_table[(u8)(crc ^ record[i])];
    return ~crc;
}

static void add_disk(u32 index) {
    if (disk_count == max_disks) fail("the journal supports at most 8 disks");
    if (!(disks[disk_count++] = disk_open(index, write_back))) fail("a disk of the journal is missing");
}

/* The format is INTERVAL_MS[:DEVICE[,DEVICE...][:OFFSET[:BYTES]]]. */
static void configure(const char *option) {
    interval_ms = parse_number(&option, 0);
    skip(&option, ":");
    while (skip(&option, disk_count ? ",/dev/vd" : "/dev/vd")) add_disk(*option++ - 'a');
    if (!disk_count) add_disk(0);
    u64 offset = skip(&option, ":") ? parse_number(&option, 1 << 20) : 1 << 20;
    slot_count = (skip(&option, ":") ? parse_number(&option, 16 << 20) : 16 << 20) / sector_size;
    first_sector = offset / sector_size;
    if ((*option && *option != ' ') || offset % sector_size || slot_count < 2) fail("invalid value of apus.journal");
}

static void consider(u8 *record, u32 slot) {
    if (!equal(record, "APUSJRNL", 8) || get32(record + version_at) != record_version || get32(record + sequence_at)) return;
    u32 sequence = get32(record + sequence_at + 4), crc = get32(record + crc_at);
    if (sequence > last_sequence && sequence % slot_count == slot && crc == compute_crc(record)) last_sequence = sequence, last_crc = crc;
}

/* Reads the ring backward, so that few records need a checksum. */
static void find_last_record(struct queue *disk, u8 *buffer) {
    for (u32 end = slot_count; end;) {
        u32 count = end < sectors_per_read ? end : sectors_per_read, start = end - count;
        if (!disk_execute(disk, disk_read, first_sector + start, buffer, count * sector_size)) fail("cannot read the journal");
        while (end > start) end--, consider(buffer + (end - start) * sector_size, end);
    }
}

/* Repeats the same write until it is durable, so that an error leaves no gap. */
static void write_record(u8 *record, u32 sequence) {
    u32 slot = sequence % slot_count;
    struct queue *disk = disks[slot % disk_count];
    while (!disk_execute(disk, disk_write, first_sector + slot, record, sector_size) || !disk_execute(disk, disk_flush, 0, 0, 0)) {
        print_number("JOURNAL ERROR ", sequence, ": Input/output error\n");
        sleep_until(now() + 100 * MILLISECOND);
    }
}

void journal_run(const char *option) {
    configure(option);
    fill_crc_table();
    u8 *buffer = allocate(sectors_per_read * sector_size), *record = allocate(sector_size);
    for (u32 i = 0; i < disk_count; i++) find_last_record(disks[i], buffer);
    print_number("JOURNAL starts at ", last_sequence + 1, "\n");

    fill(record, 0, sector_size);
    copy(record, "APUSJRNL", 8);
    put32(record + version_at, record_version);
    /* Both counters depend on the timing of the host, so the ID differs between boots. */
    put64(record + boot_id_at, __builtin_ia32_rdtsc());
    put64(record + boot_id_at + 8, now());
    put64(record + first_sequence_at, last_sequence + 1);
    for (u64 due = now(), next_report = 0;;) {
        put64(record + sequence_at, ++last_sequence);
        put64(record + time_at, now());
        put32(record + previous_crc_at, last_crc);
        last_crc = compute_crc(record);
        put32(record + crc_at, last_crc);
        write_record(record, last_sequence);
        u64 time = now();
        if (time >= next_report) {
            print_number("JOURNAL ", last_sequence, "\n");
            next_report = time + SECOND;
        }
        /* A late record does not cause a burst. */
        due += interval_ms * MILLISECOND;
        if (due < time) due = time;
        sleep_until(due);
    }
}
