#define _GNU_SOURCE
#include "CBlockDevice.h"

#include <errno.h>
#include <fcntl.h>
#include <linux/fs.h>
#include <linux/nvme_ioctl.h>
#include <scsi/sg.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/uio.h>

// Of the kernel's include/scsi/sg.h; glibc's has not heard of it.
#ifndef SG_SCSI_RESET_NO_ESCALATE
#define SG_SCSI_RESET_NO_ESCALATE 0x100
#endif

int cblock_open(const char *path) {
    int descriptor = open(path, O_RDWR | O_DIRECT | O_CLOEXEC);
    return descriptor < 0 ? -errno : descriptor;
}

int cblock_open_read_only(const char *path) {
    int descriptor = open(path, O_RDONLY | O_DIRECT | O_CLOEXEC);
    return descriptor < 0 ? -errno : descriptor;
}

int cblock_scsi(int descriptor, const uint8_t *command, uint8_t command_length, enum cblock_direction direction, void *data, uint32_t length,
                uint32_t milliseconds, struct cblock_answer *answer) {
    memset(answer, 0, sizeof *answer);
    struct sg_io_hdr request = {
        .interface_id = 'S',
        .dxfer_direction = direction == CBLOCK_TO_DEVICE ? SG_DXFER_TO_DEV : direction == CBLOCK_FROM_DEVICE ? SG_DXFER_FROM_DEV : SG_DXFER_NONE,
        .cmd_len = command_length,
        .mx_sb_len = sizeof answer->sense,
        .dxfer_len = direction == CBLOCK_NO_DATA ? 0 : length,
        .dxferp = data,
        .cmdp = (unsigned char *)command,
        .sbp = answer->sense,
        .timeout = milliseconds,
    };
    if (ioctl(descriptor, SG_IO, &request) < 0) return -errno;
    answer->status = request.status;
    answer->sense_length = request.sb_len_wr;
    answer->transport = request.host_status;
    answer->missing = request.resid;
    return 0;
}

int cblock_reset_unit(int descriptor) {
    int kind = SG_SCSI_RESET_DEVICE | SG_SCSI_RESET_NO_ESCALATE;
    return ioctl(descriptor, SG_SCSI_RESET, &kind) < 0 ? -errno : 0;
}

int cblock_nvme(int descriptor, bool is_admin, uint8_t opcode, uint32_t word10, uint32_t word11, void *data, uint32_t length, uint32_t milliseconds) {
    int space = ioctl(descriptor, NVME_IOCTL_ID);
    if (space < 0) return -errno;
    struct nvme_passthru_cmd request = {
        .opcode = opcode,
        .nsid = (uint32_t)space,
        .addr = (uintptr_t)data,
        .data_len = length,
        .cdw10 = word10,
        .cdw11 = word11,
        .timeout_ms = milliseconds,
    };
    int status = ioctl(descriptor, is_admin ? NVME_IOCTL_ADMIN_CMD : NVME_IOCTL_IO_CMD, &request);
    return status < 0 ? -errno : status;
}

int cblock_size(int descriptor, uint64_t *byte_count, uint32_t *block_byte_count) {
    int block = 0;
    if (ioctl(descriptor, BLKGETSIZE64, byte_count) < 0 || ioctl(descriptor, BLKSSZGET, &block) < 0) return -errno;
    *block_byte_count = (uint32_t)block;
    return 0;
}

int cblock_zero(int descriptor, uint64_t offset, uint64_t length) {
    uint64_t range[2] = {offset, length};
    return ioctl(descriptor, BLKZEROOUT, range) < 0 ? -errno : 0;
}

int cblock_discard(int descriptor, uint64_t offset, uint64_t length) {
    uint64_t range[2] = {offset, length};
    return ioctl(descriptor, BLKDISCARD, range) < 0 ? -errno : 0;
}

ssize_t cblock_write_durably(int descriptor, const void *data, size_t length, off_t offset) {
    struct iovec part = {.iov_base = (void *)data, .iov_len = length};
    ssize_t count = pwritev2(descriptor, &part, 1, offset, RWF_DSYNC);
    return count < 0 ? -errno : count;
}
