import ClusterModel
import Foundation

/// Formats what a guest reports for `apus vm show`.
enum GuestText {
    static func rows(_ guest: GuestInfo, now: Date) -> [(String, String?)] {
        var rows: [(String, String?)] = [
            ("Uptime", guest.startedAt.map { duration(now.timeIntervalSince($0)) }),
            ("Guest memory", guest.memory.map { usage($0.usedBytes, of: $0.totalBytes) }),
            (
                "Guest agent",
                guest.reportedAt.map { "responded \(duration(now.timeIntervalSince($0))) ago" }
                    ?? "no response. To see IP addresses and file systems, run qemu-guest-agent in the guest."
            ),
            ("Guest host name", guest.hostName), ("Guest system", guest.operatingSystem), ("Guest kernel", guest.kernel),
        ]
        if let unused = guest.unusedResources { rows.append(("Unused by guest", "\(unused). \(UnusedResources.remedy)")) }
        // Text from the guest is never a label, so it cannot imitate another row.
        for interface in guest.interfaces {
            rows.append(("Guest addresses", interface.addresses.map(\.description).joined(separator: ", ") + " on \(interface.name)"))
        }
        for entry in guest.fileSystems {
            rows.append(("Guest storage", "\(entry.mountPoint) (\(entry.type)): \(usage(entry.usedBytes, of: entry.totalBytes))"))
        }
        return rows
    }

    private static func usage(_ used: UInt64, of total: UInt64) -> String {
        let percent = Int((Double(min(used, total)) / Double(max(total, 1)) * 100).rounded())
        return "\(Units.bytes(used)) of \(Units.bytes(total)) used (\(percent)%)"
    }

    private static func duration(_ interval: TimeInterval) -> String {
        let seconds = Int(max(interval, 0))
        return switch seconds {
        case ..<120: "\(seconds) s"
        case ..<3_600: "\(seconds / 60) min"
        case ..<86_400: "\(seconds / 3_600) h \(seconds / 60 % 60) min"
        default: "\(counted(seconds / 86_400, "day")) \(seconds / 3_600 % 24) h"
        }
    }
}
