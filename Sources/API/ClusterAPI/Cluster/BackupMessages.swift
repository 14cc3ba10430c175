import ClusterModel
import Foundation

/// The body of ``Endpoints/restoreCluster``, and a part of ``CreateClusterRequest``.
public struct RestoreClusterRequest: Hashable, Described {
    /// Contents of the backup file.
    ///
    /// The format is ``ClusterBackupFile``.
    public var backup: String
    /// Confirms that no node of the previous cluster is running, or will start again with its existing cluster data.
    public var formerNodesAreOff: Bool
    /// Start the VMs that were running when the backup was created.
    public var start: Bool?
    public init(backup: String, formerNodesAreOff: Bool, start: Bool? = nil) {
        self.backup = backup
        self.formerNodesAreOff = formerNodesAreOff
        self.start = start
    }
}

/// A backup as a file: JSON that says what it is, in which format, and whether it is whole.
public struct ClusterBackupFile: Hashable, Sendable, Codable {
    public static let format = "apus-cluster-backup"
    /// The newest that this version writes, and reads. Another one only where an older version would take a file for something else.
    public static let version = 1

    public var format: String
    public var version: Int
    /// Of Apus that made it.
    public var apusVersion: String
    public var madeAt: Date
    public var configuration: ClusterBackup
    /// Over all other members, so that it does not depend on spaces, nor on the order of members.
    public var checksum: String

    public init(_ configuration: ClusterBackup, madeAt: Date, apusVersion: String) throws {
        (format, version) = (Self.format, Self.version)
        self.apusVersion = apusVersion
        // Whole seconds are the same text again, whoever reads and writes them.
        self.madeAt = Date(timeIntervalSince1970: madeAt.timeIntervalSince1970.rounded(.down))
        self.configuration = configuration
        checksum = ""
        checksum = try Self.checksum(of: Self.members(of: APICoding.encoder.encode(self)))
    }

    /// Reads the text of a file.
    public init(_ text: String) throws(ClusterBackupError) {
        let data = Data(text.utf8)
        let members: [String: Any]
        do { members = try Self.members(of: data) } catch { throw .cut }
        guard members["format"] as? String == Self.format, let version = members["version"] as? Int else { throw .otherFile }
        guard version <= Self.version else { throw .newer(members["apusVersion"] as? String ?? "a later version") }
        do {
            guard try Self.checksum(of: members) == members["checksum"] as? String else { throw ClusterBackupError.altered }
            self = try APICoding.decoder.decode(Self.self, from: data)
        } catch let error as ClusterBackupError { throw error } catch let error as DecodingError { throw .unreadable(error.sentence) } catch
        {
            throw .unreadable("\(error)")
        }
    }

    private static func members(of data: Data) throws -> [String: Any] {
        guard let members = try JSONSerialization.jsonObject(with: data) as? [String: Any] else { throw ClusterBackupError.otherFile }
        return members
    }

    private static func checksum(of members: [String: Any]) throws -> String {
        var members = members
        members["checksum"] = nil
        var hash = DifferenceHash()
        hash.combine(try JSONSerialization.data(withJSONObject: members, options: [.sortedKeys, .withoutEscapingSlashes]))
        let digits = String(hash.value, radix: 16)
        return String(repeating: "0", count: 16 - digits.count) + digits
    }
}

/// Why a file is no backup that can be used. Nothing was changed.
public enum ClusterBackupError: Error, Hashable, CustomStringConvertible {
    case cut
    case otherFile
    case newer(String)
    case altered
    case unreadable(String)

    public var description: String {
        switch self {
        case .cut: "The file is truncated or is not a cluster backup. Use a different backup."
        case .otherFile: "The file is not a cluster backup. Create one with `apus cluster backup FILE`."
        case .newer(let version):
            "The backup was created by Apus \(version) in a format that this version cannot read. Install that version."
        case .altered: "The backup is modified or damaged: its checksum does not match. Use a different backup."
        case .unreadable(let reason): "The backup cannot be read: \(reason)."
        }
    }
}
