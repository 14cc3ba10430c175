import ClusterRules
import Foundation

/// Excerpts from the output of Ceph 16.2.15 for a user with `profile rbd`.
struct CephOutput {
    var status: String
    var osdDump: String
    var usage: String

    func parse(pool: String = "apus") throws -> CephHealth {
        try CephHealth(pool: pool, status: Data(status.utf8), osdDump: Data(osdDump.utf8), usage: Data(usage.utf8))
    }

    static let clean = CephOutput(
        status: """
            {"quorum":[0], "monmap":{"epoch":1, "min_mon_release_name":"pacific", "num_mons":1}, "osdmap":{"epoch":12, "num_osds":1,
            "num_up_osds":1, "osd_up_since":1798797596, "num_in_osds":1, "osd_in_since":1798797593, "num_remapped_pgs":0},
            "pgmap":{"pgs_by_state":[{"state_name":"active+clean", "count":17}], "num_pgs":17, "num_pools":2, "num_objects":39,
            "data_bytes":131221, "bytes_used":155953, "bytes_avail":2147327695, "bytes_total":2147483648}, "mgrmap":{"available":true,
            "num_standbys":0, "modules":["iostat", "nfs", "restful"], "services":{}}}
            """,
        osdDump: """
            {"flags":"sortbitwise,recovery_deletes,purged_snapdirs,pglog_hardlimit", "pools":[{"pool":1, "pool_name":"apus",
            "flags_names":"hashpspool,selfmanaged_snaps", "type":1, "size":1, "min_size":1, "quota_max_bytes":0,
            "quota_max_objects":0}], "osds":[{"osd":1, "up":1, "in":1, "weight":1, "state":["exists", "up"]}], "osd_xinfo":[{"osd":1,
            "down_stamp":"0.000000", "dead_epoch":0}]}
            """,
        usage: """
            {"pools":[{"name":"apus", "id":1, "stats":{"stored":131221, "objects":39, "kb_used":129, "bytes_used":131221,
            "percent_used":6.43213716102764e-05, "max_avail":2039952768}}]}
            """)

    static let withoutManager = CephOutput(
        status: """
            {"quorum":[0], "monmap":{"epoch":1, "min_mon_release_name":"pacific", "num_mons":1}, "osdmap":{"epoch":9, "num_osds":1,
            "num_up_osds":1, "osd_up_since":1798797596, "num_in_osds":1, "osd_in_since":1798797593, "num_remapped_pgs":0},
            "pgmap":{"pgs_by_state":[], "num_pgs":0, "num_pools":0, "num_objects":0, "data_bytes":0, "bytes_used":0, "bytes_avail":0,
            "bytes_total":0}, "mgrmap":{"available":false, "num_standbys":0, "modules":["iostat", "nfs", "restful"], "services":{}}}
            """,
        osdDump: """
            {"flags":"sortbitwise,recovery_deletes,purged_snapdirs,pglog_hardlimit", "pools":[{"pool":1, "pool_name":"apus",
            "flags_names":"hashpspool,selfmanaged_snaps", "type":1, "size":1, "min_size":1, "quota_max_bytes":0,
            "quota_max_objects":0}], "osds":[{"osd":1, "up":1, "in":1, "weight":1, "state":["exists", "up"]}], "osd_xinfo":[{"osd":1,
            "down_stamp":"0.000000", "dead_epoch":0}]}
            """,
        usage: """
            {"pools":[]}
            """)

    static let overQuota = CephOutput(
        status: """
            {"quorum":[0], "monmap":{"epoch":1, "min_mon_release_name":"pacific", "num_mons":1}, "osdmap":{"epoch":14, "num_osds":1,
            "num_up_osds":1, "osd_up_since":1798797596, "num_in_osds":1, "osd_in_since":1798797593, "num_remapped_pgs":0},
            "pgmap":{"pgs_by_state":[{"state_name":"active+clean", "count":17}], "num_pgs":17, "num_pools":2, "num_objects":39,
            "data_bytes":131221, "bytes_used":158494, "bytes_avail":2147325154, "bytes_total":2147483648}, "mgrmap":{"available":true,
            "num_standbys":0, "modules":["iostat", "nfs", "restful"], "services":{}}}
            """,
        osdDump: """
            {"flags":"sortbitwise,recovery_deletes,purged_snapdirs,pglog_hardlimit", "pools":[{"pool":1, "pool_name":"apus",
            "flags_names":"hashpspool,full,full_quota,selfmanaged_snaps", "type":1, "size":1, "min_size":1, "quota_max_bytes":1000,
            "quota_max_objects":0}], "osds":[{"osd":1, "up":1, "in":1, "weight":1, "state":["exists", "up"]}], "osd_xinfo":[{"osd":1,
            "down_stamp":"0.000000", "dead_epoch":0}]}
            """,
        usage: """
            {"pools":[{"name":"apus", "id":1, "stats":{"stored":131221, "objects":39, "kb_used":129, "bytes_used":131221,
            "percent_used":6.432143709389493e-05, "max_avail":2039950720}}]}
            """)

    static let osdDown = CephOutput(
        status: """
            {"quorum":[0], "monmap":{"epoch":1, "min_mon_release_name":"pacific", "num_mons":1}, "osdmap":{"epoch":19, "num_osds":1,
            "num_up_osds":0, "osd_up_since":1798797743, "num_in_osds":1, "osd_in_since":1798797593, "num_remapped_pgs":0},
            "pgmap":{"pgs_by_state":[{"state_name":"stale+active+clean", "count":17}], "num_pgs":17, "num_pools":2, "num_objects":39,
            "data_bytes":131221, "bytes_used":173174, "bytes_avail":2147310474, "bytes_total":2147483648}, "mgrmap":{"available":true,
            "num_standbys":0, "modules":["iostat", "nfs", "restful"], "services":{}}}
            """,
        osdDump: """
            {"flags":"noup,noout,sortbitwise,recovery_deletes,purged_snapdirs,pglog_hardlimit", "pools":[{"pool":1, "pool_name":"apus",
            "flags_names":"hashpspool,selfmanaged_snaps", "type":1, "size":1, "min_size":1, "quota_max_bytes":0,
            "quota_max_objects":0}], "osds":[{"osd":1, "up":0, "in":1, "weight":1, "state":["exists"]}], "osd_xinfo":[{"osd":1,
            "down_stamp":"2027-01-01T10:02:23.773740+0000", "dead_epoch":18}]}
            """,
        usage: """
            {"pools":[{"name":"apus", "id":1, "stats":{"stored":131221, "objects":39, "kb_used":129, "bytes_used":131221,
            "percent_used":6.432192458305508e-05, "max_avail":2039935360}}]}
            """)

    static let configDump = """
        [{"section":"global", "name":"osd_heartbeat_grace", "value":"4", "level":"advanced", "can_update_at_runtime":true, "mask":""},
        {"section":"mon", "name":"mon_lease", "value":"1.000000", "level":"advanced", "can_update_at_runtime":true, "mask":""},
        {"section":"osd", "name":"osd_heartbeat_interval", "value":"1", "level":"dev", "can_update_at_runtime":true, "mask":"host:h1",
        "location_type":"host", "location_value":"h1"}]
        """
}
