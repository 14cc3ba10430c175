import ClusterModel

extension UpgradeOutlook {
    /// Why a host has to stay at its release for now, and what helps; nil when nothing is in the way.
    public func obstacle(on host: NodeName) -> String? {
        guard (from...from + 1).contains(to) else {
            return "\(host) runs Debian \(from) and can be upgraded only to Debian \(from + 1), not to Debian \(to)."
        }
        for room in rooms where room.freeBytes < room.neededBytes {
            return "\(room.path) on \(host) has \(room.freeBytes >> 20) MiB free, but Debian \(to) needs \(room.neededBytes >> 20) MiB. "
                + "To free space, run `apt clean` and `apt autoremove`."
        }
        guard lost.isEmpty else {
            return "Debian \(to) would remove \(lost.joined(separator: ", ")) from \(host). Put packages for that release into a "
                + "directory on every host and specify it with --packages, or remove the packages if you do not need them."
        }
        return nil
    }

    /// What an administrator may want to look at afterwards; empty when there is nothing.
    public var remarks: String {
        [
            foreign.isEmpty ? nil : "These packages are not from Debian and are not upgraded: \(foreign.joined(separator: ", ")).",
            changed.isEmpty ? nil : "These modified configuration files are kept: \(changed.joined(separator: ", ")).",
        ].compactMap(\.self).joined(separator: " ")
    }
}
