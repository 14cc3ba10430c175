import ClusterModel
public import Foundation

extension CephHealth {
    /// Parses the JSON output of `ceph status`, `ceph osd dump` and `ceph df`.
    public init(pool name: String, status: Data, osdDump: Data, usage: Data) throws(CephOutputError) {
        let status: Status = try CephJSON.decode(status, of: "status")
        let map: OSDMap = try CephJSON.decode(osdDump, of: "osd dump")
        let usage: Usage = try CephJSON.decode(usage, of: "df")
        guard let pool = map.pools.first(where: { $0.poolName == name }) else {
            throw CephOutputError(
                description: "The pool does not exist. If it was renamed, attach each of its volumes with: "
                    + "apus disk add ceph NEW-POOL/IMAGE --label LABEL")
        }
        self.init(pool: name, size: pool.size, minSize: pool.minSize, statistics: nil)
        poolFlags = Set(pool.flagsNames.components(separatedBy: ","))
        clusterFlags = Set(map.flags.components(separatedBy: ","))
        downMonitors = status.monmap.numMons - status.quorum.count
        downOSDs = map.osds.filter { $0.up == 0 }.map { osd in
            // The stamp of an OSD that has never been up is "0.000000".
            let stamp = map.osdXinfo.first { $0.osd == osd.osd }?.downStamp
            let since = stamp.flatMap { try? Date.ISO8601FormatStyle(includingFractionalSeconds: true).parse($0) }
            return DownOSD(id: osd.osd, isIn: osd.in != 0, since: since)
        }
        if status.mgrmap.available, !status.pgmap.pgsByState.isEmpty, let used = usage.pools.first(where: { $0.name == name }) {
            statistics = Self.statistics(status.pgmap, pool, used.stats)
        }
    }

    private static func statistics(_ groups: Status.Groups, _ pool: OSDMap.Pool, _ usage: Usage.Values) -> Statistics? {
        // A manager that has just started knows no states yet.
        guard groups.pgsByState.contains(where: { $0.stateName != "unknown" }) else { return nil }
        var result = Statistics()
        for group in groups.pgsByState {
            let states = Set(group.stateName.split(separator: "+"))
            if !states.contains("active") || states.contains("stale") {
                result.inactiveGroups += group.count
            } else if !states.isDisjoint(with: ["degraded", "undersized", "recovering", "recovery_wait", "inconsistent"]) {
                result.degradedGroups += group.count
            }
        }
        result.degradedObjects = groups.degradedObjects ?? 0
        result.availableBytes = usage.maxAvail
        if pool.quotaMaxBytes > 0 {
            // A quota also counts the holes in objects. The monitors report that size only for all pools together.
            let charged = max(usage.stored, min(groups.dataBytes, usage.objects << 22))
            result.quotaUsage = Double(charged) / Double(pool.quotaMaxBytes)
            result.availableBytes = min(usage.maxAvail, pool.quotaMaxBytes - min(charged, pool.quotaMaxBytes))
        }
        if pool.quotaMaxObjects > 0 { result.quotaUsage = max(result.quotaUsage, Double(usage.objects) / Double(pool.quotaMaxObjects)) }
        return result
    }
}

private struct Status: Decodable {
    struct Monitors: Decodable { var numMons: Int }
    struct Managers: Decodable { var available: Bool }
    struct State: Decodable {
        var stateName: String
        var count: Int
    }
    struct Groups: Decodable {
        var pgsByState: [State]
        var dataBytes: UInt64
        var degradedObjects: Int?
    }
    var quorum: [Int]
    var monmap: Monitors
    var mgrmap: Managers
    var pgmap: Groups
}

private struct OSDMap: Decodable {
    struct Pool: Decodable {
        var poolName: String
        var flagsNames: String
        var size: Int
        var minSize: Int
        var quotaMaxBytes: UInt64
        var quotaMaxObjects: UInt64
    }
    struct OSD: Decodable {
        var osd: Int
        var up: Int
        var `in`: Int
    }
    struct History: Decodable {
        var osd: Int
        var downStamp: String
    }
    var flags: String
    var pools: [Pool]
    var osds: [OSD]
    var osdXinfo: [History]
}

private struct Usage: Decodable {
    struct Values: Decodable {
        var stored: UInt64
        var objects: UInt64
        var maxAvail: UInt64
    }
    struct Pool: Decodable {
        var name: String
        var stats: Values
    }
    var pools: [Pool]
}
