/* reserve INITIATOR URL keys|clear|take: `keys` prints the registered keys of a LUN. `clear` removes them, and `take` then reserves the
 * LUN with a key of another system. */
#include <iscsi/iscsi.h>
#include <iscsi/scsi-lowlevel.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

static void require(struct iscsi_context *session, int condition) {
    if (condition) return;
    fprintf(stderr, "reserve: %s\n", iscsi_get_error(session));
    exit(1);
}

static void change(struct iscsi_context *session, int lun, int action) {
    struct scsi_persistent_reserve_out_basic keys = {.reservation_key = 1, .service_action_reservation_key = 1};
    struct scsi_task *task = iscsi_persistent_reserve_out_sync(
        session, lun, action, SCSI_PERSISTENT_RESERVE_SCOPE_LU, SCSI_PERSISTENT_RESERVE_TYPE_WRITE_EXCLUSIVE_REGISTRANTS_ONLY, &keys);
    require(session, task && task->status == SCSI_STATUS_GOOD);
    scsi_free_scsi_task(task);
}

static int print_keys(struct iscsi_context *session, int lun) {
    struct scsi_task *task = iscsi_persistent_reserve_in_sync(session, lun, SCSI_PERSISTENT_RESERVE_READ_KEYS, 4096);
    require(session, task && task->status == SCSI_STATUS_GOOD);
    struct scsi_persistent_reserve_in_read_keys *list = scsi_datain_unmarshall(task);
    require(session, list != NULL);
    for (int index = 0; index < list->num_keys; index++) printf("%llx\n", (unsigned long long)list->keys[index]);
    return 0;
}

int main(int argc, char **argv) {
    if (argc != 4) return 64;
    struct iscsi_context *session = iscsi_create_context(argv[1]);
    struct iscsi_url *url = iscsi_parse_full_url(session, argv[2]);
    require(session, url != NULL);
    iscsi_set_session_type(session, ISCSI_SESSION_NORMAL);
    require(session, iscsi_full_connect_sync(session, url->portal, url->lun) == 0);
    if (strcmp(argv[3], "keys") == 0) return print_keys(session, url->lun);
    change(session, url->lun, SCSI_PERSISTENT_RESERVE_REGISTER_AND_IGNORE_EXISTING_KEY);
    change(session, url->lun, SCSI_PERSISTENT_RESERVE_CLEAR);
    if (strcmp(argv[3], "take") == 0) {
        change(session, url->lun, SCSI_PERSISTENT_RESERVE_REGISTER_AND_IGNORE_EXISTING_KEY);
        change(session, url->lun, SCSI_PERSISTENT_RESERVE_RESERVE);
    }
    return 0;
}
