/// What a host found out about its way to the next release of Debian, before anything of it was changed.
public struct UpgradeOutlook: Hashable, Sendable, Codable {
    /// Number of the current Debian release, such as 12. It equals ``to`` if an upgrade was interrupted at a late stage.
    public var from: Int
    public var to: Int
    public var rooms: [UpgradeRoom]
    /// Packages that the upgrade would remove although they were installed manually or Apus needs them.
    public var lost: [String]
    /// Packages that do not come from Debian.
    public var foreign: [String]
    /// Modified configuration files that are kept.
    public var changed: [String]
    public init(from: Int, to: Int, rooms: [UpgradeRoom] = [], lost: [String] = [], foreign: [String] = [], changed: [String] = []) {
        self.from = from
        self.to = to
        self.rooms = rooms
        self.lost = lost
        self.foreign = foreign
        self.changed = changed
    }
}

/// A file system that new packages need room on.
public struct UpgradeRoom: Hashable, Sendable, Codable {
    /// `/` or `/boot`.
    public var path: String
    public var freeBytes: UInt64
    public var neededBytes: UInt64
    public init(path: String, freeBytes: UInt64, neededBytes: UInt64) {
        self.path = path
        self.freeBytes = freeBytes
        self.neededBytes = neededBytes
    }
}
