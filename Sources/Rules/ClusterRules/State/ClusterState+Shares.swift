import ClusterModel
import Foundation

/// File shares that every node mounts.
extension ClusterState {
    mutating func setShare(_ record: ShareRecord, at place: CommandPlace) throws(CommandRejection) {
        if let problem = record.problem { throw .invalidSetting(problem) }
        let share = record.share
        var all = shares ?? [:]
        if let former = all[share.name]?.share {
            if former.use != share.use, let user = users(ofShare: share.name).first {
                throw .invalidSetting("Cannot change the use of share \(share.name), because it stores \(user). Add another share.")
            }
            // The nodes remount at different times. Two could each hold a witness, and a running backup would span two servers.
            if former.source != share.source { try requireUnused(share.name, to: "change the location of") }
        } else if all.count >= FileShare.limit {
            throw .invalidSetting("A cluster can have at most \(FileShare.limit) shares. Remove one first.")
        }
        var saved = record
        saved.generation = (all[share.name]?.generation ?? 0) + 1
        all[share.name] = saved
        shares = all
        recordEvent(.shareSet, with: ["share": share.name.rawValue, "source": share.source], at: place)
    }

    mutating func removeShare(_ name: ShareName, at place: CommandPlace) throws(CommandRejection) {
        guard shares?[name] != nil else { throw .invalidSetting("Share \(name) does not exist. See: apus share list") }
        try requireUnused(name, to: "remove")
        shares?[name] = nil
        recordEvent(.shareRemoved, with: ["share": name.rawValue], at: place)
    }

    private func requireUnused(_ name: ShareName, to action: String) throws(CommandRejection) {
        guard let user = users(ofShare: name).first else { return }
        var remedy = witnessShare == name ? "Change the witness first." : "Remove the repository first. Its backups are kept."
        if !disks(onShare: name).isEmpty {
            remedy = "Drain and remove it first, with `apus disk drain VOLUME` and `apus disk remove VOLUME`."
        }
        throw .invalidSetting("Cannot \(action) share \(name), because it stores \(user). \(remedy)")
    }

    private func disks(onShare name: ShareName) -> [DiskID] { (backends ?? [:]).filter { $0.value.nfs?.share == name }.keys.sorted() }

    /// The share that contains the witness; nil if the witness is elsewhere.
    public var witnessShare: ShareName? {
        if case .fileShare(let path) = witness.witness { ShareName(containing: path) } else { nil }
    }

    /// What the cluster stores on a share, such as "the witness" and "the backup repository PATH".
    public func users(ofShare name: ShareName) -> [String] {
        let stored = disks(onShare: name).map { id in volumes[id].map { "the volume \($0)" } ?? "the disk \(id)" }
        return stored + (witnessShare == name ? ["the witness"] : [])
            + (backups?.locations ?? []).filter { ShareName(containing: $0) == name }.map { "the backup repository \($0)" }
    }

    /// The directory of a share that forms propose for its use. Clusters can share a repository, but not a witness.
    public func directory(on share: FileShare) -> String {
        switch share.use {
        case .backups: "\(share.name.mountPoint)/apus-backups"
        case .volumes: NFSFile.directory(on: share.name)
        case .witness: "\(share.name.mountPoint)/apus-witness-\(identity?.id.uuidString.prefix(8).lowercased() ?? "")"
        }
    }

    /// Why a directory cannot be the witness; nil if it can, or if it is not on a share of the cluster.
    public func witnessProblem(ofDirectory path: String) -> String? {
        guard let name = ShareName(containing: path), shares?[name]?.share.use ?? .witness != .witness else { return nil }
        return
            "Share \(name) is mounted with caching, which is unsafe for a witness. Add a share for the witness. It can use the same export."
    }
}
