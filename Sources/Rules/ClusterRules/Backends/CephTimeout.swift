import ClusterModel
public import Foundation

/// A Ceph option that determines how long I/O stalls after a Ceph host fails.
public struct CephTimeout: Hashable, Sendable, Codable {
    public var name: String
    /// The highest value that a daemon gets from the configuration database; nil if a daemon gets none.
    public var seconds: Double?
    public var defaultSeconds: Int
    public var recommendedSeconds: Int

    /// Whether the value is known, and at most twice the recommendation.
    public var isShort: Bool { seconds.map { $0 <= Double(2 * recommendedSeconds) } ?? false }

    private struct Entry: Decodable {
        var section: String
        var name: String
        var value: String
        var mask: String
    }

    /// Parses the JSON output of `ceph config dump`. A client cannot see the `ceph.conf` of the daemons.
    public static func all(in configDump: Data) throws(CephOutputError) -> [CephTimeout] {
        let entries: [Entry] = try CephJSON.decode(configDump, of: "config dump")
        func timeout(_ name: String, of daemons: [String], default standard: Int, recommended: Int) -> CephTimeout {
            let values = daemons.compactMap { daemon in highestValue(for: daemon, in: entries.filter { $0.name == name }) }
            return CephTimeout(
                name: name, seconds: values.count == daemons.count ? values.max() : nil, defaultSeconds: standard,
                recommendedSeconds: recommended)
        }
        return [
            timeout("osd_heartbeat_interval", of: ["osd"], default: 6, recommended: 1),
            timeout("osd_heartbeat_grace", of: ["osd", "mon"], default: 20, recommended: 4),
            timeout("mon_lease", of: ["mon"], default: 5, recommended: 1),
            timeout("mon_election_timeout", of: ["mon"], default: 5, recommended: 1),
        ]
    }

    private static func highestValue(for daemon: String, in entries: [Entry]) -> Double? {
        let general = entries.filter(\.mask.isEmpty)
        guard let base = general.first(where: { $0.section == daemon }) ?? general.first(where: { $0.section == "global" }) else {
            return nil
        }
        let overrides = entries.filter {
            $0.section.hasPrefix(daemon + ".") || !$0.mask.isEmpty && [daemon, "global"].contains($0.section)
        }
        return ([base] + overrides).compactMap { Double($0.value) }.max()
    }
}
