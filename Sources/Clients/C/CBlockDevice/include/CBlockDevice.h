// Block devices of the host, for KernelDisks only.
//
// C because the request numbers and structures of ioctl(2) are macros; every decision is made in Swift.
// Functions answer a value of 0 or more, or -errno.
#ifndef CBLOCKDEVICE_H
#define CBLOCKDEVICE_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <sys/types.h>

// What a device answered to a SCSI command (sg(4)).
struct cblock_answer {
    uint8_t status;
    uint8_t sense_length;
    // Not 0 when the command did not get through to the device, or its answer did not come back (DID_ of the kernel's SCSI layer).
    uint16_t transport;
    // So much less came than there was room for.
    int32_t missing;
    uint8_t sense[96];
};

enum cblock_direction { CBLOCK_NO_DATA = 0, CBLOCK_TO_DEVICE = 1, CBLOCK_FROM_DEVICE = 2 };

// Opens a device past the page cache, which hosts do not share.
int cblock_open(const char *path);
int cblock_open_read_only(const char *path);
// Sends one SCSI command, and waits for its answer.
int cblock_scsi(int descriptor, const uint8_t *command, uint8_t command_length, enum cblock_direction direction, void *data, uint32_t length,
                uint32_t milliseconds, struct cblock_answer *answer);
// Sends LOGICAL UNIT RESET to the device of one path, and nothing harder when that fails; waits for the answer. Its adapter takes no other command until
// then. EIO when the target refuses, when it does not answer in the driver's time for it, or when the adapter has another reset under way.
int cblock_reset_unit(int descriptor);
// Sends one NVMe command to a namespace, and waits for its answer: the status field of its completion, without the phase. When the time is over, the
// kernel resets the whole connection.
int cblock_nvme(int descriptor, bool is_admin, uint8_t opcode, uint32_t word10, uint32_t word11, void *data, uint32_t length, uint32_t milliseconds);
// Size in bytes, and of one block.
int cblock_size(int descriptor, uint64_t *byte_count, uint32_t *block_byte_count);
// Has a run of bytes read as zeros.
int cblock_zero(int descriptor, uint64_t offset, uint64_t length);
// Tells the device that a run of bytes is not needed any more.
int cblock_discard(int descriptor, uint64_t offset, uint64_t length);
// Returns when the bytes are on the medium.
ssize_t cblock_write_durably(int descriptor, const void *data, size_t length, off_t offset);

#endif
