/// The file of a volume on an NFS share that every node mounts (decision 0119).
public struct NFSFile: Hashable, Sendable, Codable {
    /// The share that stores the file.
    public var share: ShareName
    /// The name of the file in ``directory(on:)``.
    public var name: String

    /// Describes a file. Check ``problem`` before you use its path.
    public init(share: ShareName, name: String) { (self.share, self.name) = (share, name) }

    /// The directory that contains the volume files of a share.
    public static func directory(on share: ShareName) -> String { "\(share.mountPoint)/apus-volumes" }

    /// The absolute path, which is the same on every node.
    public var path: String { "\(Self.directory(on: share))/\(name)" }

    /// Why the name is invalid; nil if it is valid.
    public var problem: String? {
        let isPlain = name.allSatisfy { $0.isASCII && ($0.isLetter || $0.isNumber || "._-".contains($0)) }
        if isPlain, (1...128).contains(name.utf8.count), name.first != ".", name.first != "-" { return nil }
        return "Specify a file name without a directory, such as data.img. It can have up to 128 letters, digits and . _ -, "
            + "and cannot start with a dot or a hyphen."
    }
}
