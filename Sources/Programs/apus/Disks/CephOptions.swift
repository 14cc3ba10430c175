import ArgumentParser
import ClusterModel
import Foundation
import VMDefinitions

/// The options that specify how to connect to Ceph. The command reads the files, so the nodes do not need them.
struct CephOptions: ParsableArguments {
    static let defaultUser = "apus"

    @Option(help: ArgumentHelp("Read the monitor addresses from this ceph.conf.", valueName: "file"), completion: .file())
    var config: String?
    @Option(help: ArgumentHelp("Use these monitor addresses, separated by commas.", valueName: "list")) var monitors: String?
    @Option(help: ArgumentHelp("Connect as this Ceph user. (default: the only user in the keyring)", valueName: "name")) var user: String?
    @Option(
        help: ArgumentHelp("Read the key from this keyring or key file. Use - for standard input.", valueName: "file"), completion: .file())
    var keyring: String?

    func validate() throws {
        if config != nil, monitors != nil { throw ValidationError("Use either --config or --monitors.") }
        if config == "-", keyring == "-" { throw ValidationError("--config and --keyring cannot both read from standard input.") }
        if let keyring, CephFile(keyring).key(of: Self.defaultUser) != nil {
            throw ValidationError("--keyring takes a file, not the key. To read the key from standard input, use --keyring -.")
        }
    }

    /// Reads a keyring. The user is nil if neither the options nor the file name one.
    func credentials(in path: String) throws -> (user: String?, key: Secret) {
        let file = try Self.read(path)
        let user = user ?? (file.users.count > 1 ? Self.defaultUser : file.users.first)
        guard let key = file.key(of: user ?? Self.defaultUser) else {
            throw CommandFailure(
                message: file.users.isEmpty
                    ? "\(path) contains no Ceph key. Create a keyring on a Ceph host: ceph auth get client.NAME -o FILE"
                    : "\(path) has keys only for: \(file.users.joined(separator: ", ")). Select one with --user.")
        }
        return (user, key)
    }

    /// Reads the monitors from a `ceph.conf`.
    static func monitors(in path: String, for user: String?) throws -> [String] {
        let monitors = try read(path).monitors(for: user ?? defaultUser)
        guard !monitors.isEmpty else { throw CommandFailure(message: "\(path) has no mon_host option. Use --monitors instead.") }
        return monitors
    }

    private static func read(_ path: String) throws -> CephFile {
        guard path == "-" || FileManager.default.fileExists(atPath: path) else {
            throw CommandFailure(
                message: "\(path) does not exist. Copy it from a Ceph host, or specify --keyring and --config or --monitors.")
        }
        let data = try InputFile.contents(of: path, upTo: 1 << 20)
        // The options are ASCII, so a comment in a legacy encoding does no harm.
        return CephFile((try? TextFile.text(of: data)) ?? String(decoding: data, as: UTF8.self))
    }
}
