public import ClusterModel
import Foundation

/// What cloud-init reads at a guest's first start: a CD-ROM with a few small files, as its data source NoCloud documents them.
///
/// The same definition gives the same bytes on every node: a guest that moves finds on the other node the CD-ROM that it had.
public struct CloudInitSeed: Hashable, Sendable {
    /// cloud-init looks for a file system with this label.
    public static let volumeLabel = "cidata"
    /// In the order of their names.
    public let files: [SeedFile]

    /// - Returns: nil for a machine whose definition has no ``VMDefinition/cloudInit``.
    public init?(of definition: VMDefinition) {
        guard let cloudInit = definition.cloudInit else { return nil }
        var files = [
            SeedFile(name: "meta-data", text: Self.metadata(of: definition, keys: cloudInit.sshKeys)),
            // cloud-init refuses a seed without this file, and warns of one without fields.
            SeedFile(name: "user-data", text: cloudInit.userData ?? "#cloud-config\n{}\n"),
        ]
        if let network = cloudInit.network {
            let text = NetworkAddresses.filledIn(network, adapters: definition.interfaces)
            files.insert(SeedFile(name: "network-config", text: text), at: 1)
        }
        if let text = Self.accountSettings(cloudInit) { files.append(SeedFile(name: "vendor-data", text: text)) }
        self.files = files
    }

    /// The CD-ROM, an ISO 9660 image. Its size stays the same however the definition is edited within its limits.
    public var image: [UInt8] { OpticalImage.bytes(label: Self.volumeLabel, files: files) }

    /// Keys stand here, as clouds give them, because cloud-init adds these to all others. In `user-data` or `vendor-data` a key of the
    /// same field in what the administrator wrote would replace them.
    private static func metadata(of definition: VMDefinition, keys: [String]) -> String {
        // A new instance ID makes cloud-init begin anew, so it must be the machine's for ever.
        let text = """
            instance-id: \(definition.cloudInit?.instanceID.map(quoted) ?? definition.id.uuidString.lowercased())
            local-hostname: \(quoted(definition.name.rawValue))

            """
        let lines = keys.flatMap { $0.split(whereSeparator: \.isNewline) }
        guard !lines.isEmpty else { return text }
        guard definition.guest == .windows else { return text + "public-keys: |\n" + lines.map { "  \($0)\n" }.joined() }
        // Cloudbase-Init accepts only a list. It has the length of the text above, which earlier versions also write for Windows, so a
        // guest that migrates between versions finds each file at the same place.
        return text + "public-keys:  \n" + lines.map { "- \(isPlain($0) ? String($0) : quoted(String($0)))\n" }.joined()
    }

    /// Whether YAML reads a key without quotes as it is written.
    private static func isPlain(_ key: Substring) -> Bool {
        key.first?.isLetter == true && key.last != ":" && key.last != " " && !key.contains("\t") && !key.contains(": ")
            && !key.contains(" #")
    }

    /// Whose the keys and the password are; nil for the image's own user. As `vendor-data`, which is merged below `user-data` of any kind,
    /// so that this one is handed over untouched.
    private static func accountSettings(_ cloudInit: CloudInit) -> String? {
        guard let user = cloudInit.user else { return nil }
        // Takes the place of the image's default user, with the rights of that one; cloud-init makes it also beside other `users`.
        var lines = ["#cloud-config", "user:", "  name: \(quoted(user))"]
        if let hash = cloudInit.passwordHash { lines += ["  lock_passwd: false", "  hashed_passwd: \(quoted(hash))"] }
        // Images let root in only to be told that somebody else should log in.
        if user == "root" { lines.append("disable_root: false") }
        return lines.joined(separator: "\n") + "\n"
    }

    /// YAML 1.1 section 9.1.3: in single quotes only the quote itself has a meaning.
    private static func quoted(_ text: String) -> String { "'" + text.replacing("'", with: "''") + "'" }
}

/// A file of the seed.
public struct SeedFile: Hashable, Sendable {
    /// Lower-case letters and hyphens, as cloud-init asks for it.
    public let name: String
    public let text: String
}
