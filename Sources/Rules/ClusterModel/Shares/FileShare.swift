/// The name of a file share. It is also the name of its mount point.
public struct ShareName: OperatorName, CodingKeyRepresentable {
    public let rawValue: String
    public init(unchecked rawValue: String) { self.rawValue = rawValue }
    public static var noun: String { "share name" }

    /// The directory that contains the mount points of all shares.
    public static let mountRoot = "/mnt/apus-shares"

    /// Where every node mounts the share.
    public var mountPoint: String { "\(Self.mountRoot)/\(rawValue)" }

    /// The share whose mount point contains an absolute path; nil if the path is elsewhere. Symbolic links are not resolved.
    public init?(containing path: String) {
        var parts: [Substring] = []
        for part in path.split(separator: "/") where part != "." {
            if part == ".." { _ = parts.popLast() } else { parts.append(part) }
        }
        let root = Self.mountRoot.split(separator: "/")
        guard path.hasPrefix("/"), parts.starts(with: root), parts.count > root.count else { return nil }
        try? self.init(String(parts[root.count]))
    }

    /// Whether a file system is mounted on the mount point.
    ///
    /// - Parameter mountInfo: The text of `/proc/self/mountinfo`, which can be read while a file server hangs.
    public func isMounted(in mountInfo: String) -> Bool {
        mountInfo.split(separator: "\n").contains { $0.split(separator: " ").dropFirst(4).first == mountPoint[...] }
    }
}

/// An NFS export or SMB share that every node mounts.
public struct FileShare: Hashable, Sendable, Codable {
    /// The maximum number of shares in a cluster.
    public static let limit = 32

    /// The file sharing protocol.
    public enum Kind: String, Hashable, Sendable, Codable, CaseIterable {
        case nfs, smb
    }

    /// What a share stores. A witness needs a mount without caching, which is too slow for backups.
    public enum Use: String, Hashable, Sendable, Codable, CaseIterable {
        case backups, witness, volumes
    }

    /// Name of the share, and of its mount point.
    public var name: ShareName
    /// The protocol.
    public var kind: Kind
    /// Host name or IP address of the file server.
    public var server: String
    /// Path of the NFS export, such as /volume1/backups, or name of the SMB share with an optional subdirectory.
    public var path: String
    /// What the share stores. It determines the mount options.
    public var use: Use
    /// SMB user. Absent for guest access and for NFS.
    public var user: String?
    /// Domain or workgroup of the SMB user.
    public var domain: String?

    public init(name: ShareName, kind: Kind, server: String, path: String, use: Use, user: String? = nil, domain: String? = nil) {
        (self.name, self.kind, self.server, self.path) = (name, kind, server, path)
        (self.use, self.user, self.domain) = (use, user, domain)
    }

    /// The source as mount(8) takes it: `nas:/backups` or `//nas/backups`.
    public var source: String {
        switch kind {
        case .nfs: server.contains(":") ? "[\(server)]:\(path)" : "\(server):\(path)"
        case .smb: "//\(server)/\(path)"
        }
    }

    /// Why the settings are invalid; nil if they are valid.
    ///
    /// The values end up in a unit file and in mount options, so only characters without a meaning there are allowed.
    public var problem: String? {
        let isAddress = server.contains(":") && IPNetwork(server) != nil && Self.consists(server, of: ".:")
        let isHostName = server.allSatisfy(\.isASCII) && Self.consists(server, of: ".-_") && server.first != "-"
        guard isAddress || isHostName else { return "Specify the server as a host name or IP address, such as nas.example.org." }
        let parts = path.split(separator: "/")
        guard Self.consists(path, of: "/ ._-+@$()"), !parts.contains("..") else {
            return "The path of a share can contain only letters, digits, spaces and / . _ - + @ $ ( )."
        }
        switch kind {
        case .nfs:
            if !path.hasPrefix("/") { return "Specify the absolute path of the NFS export, such as /volume1/backups." }
            if user != nil || domain != nil { return "An NFS share has no user. Allow the addresses of the nodes on the server instead." }
        case .smb:
            if use == .volumes { return "Volumes need an NFS share. An SMB share can store backups or the witness." }
            if path.hasPrefix("/") { return "Specify the name of the SMB share without a leading slash, such as backups." }
            if user == nil, domain != nil { return "A domain requires a user." }
            if ![user, domain].compactMap(\.self).allSatisfy({ Self.consists($0, of: " ._-@$") }) {
                return "The user and the domain can contain only letters, digits, spaces and . _ - @ $. Specify the domain separately."
            }
        }
        return nil
    }

    private static func consists(_ text: String, of punctuation: String) -> Bool {
        text.isOneLine && text.utf8.count <= 255
            && text.unicodeScalars.allSatisfy {
                $0.properties.isAlphabetic || ("0"..."9").contains($0) || punctuation.unicodeScalars.contains($0)
            }
    }
}

/// A share in the replicated configuration.
public struct ShareRecord: Hashable, Sendable, Codable {
    public var share: FileShare
    /// The password of the SMB user; nil if the share has no user.
    public var password: Secret?
    /// Counts how often the share was saved. Saving unchanged settings makes the nodes retry a failed mount at once.
    public var generation = 0

    public init(share: FileShare, password: Secret? = nil) { (self.share, self.password) = (share, password) }

    /// Why the share or its password is invalid; nil if both are valid.
    public var problem: String? {
        if let problem = share.problem { return problem }
        guard let password = password?.exposed else { return share.user.map { "Specify the password of the user \($0)." } }
        guard share.user != nil else { return "A password requires an SMB user." }
        // The kernel reads a leading comma as the end of the password option.
        let isValid = (1...256).contains(password.utf8.count) && password.utf8.first != 0x2c && password.utf8.allSatisfy { $0 >= 0x20 }
        return isValid ? nil : "The password must be one line of 1 to 256 bytes, and cannot start with a comma."
    }
}
