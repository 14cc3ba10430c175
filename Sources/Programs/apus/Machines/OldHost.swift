import ClusterModel
import Foundation
import Processes
import VMImport

/// A host with libvirt or Proxmox that a machine is taken from, by way of ssh(1). It is only read.
struct OldHost: Sendable {
    /// As it was named: `ssh://root@old/web`.
    let address: String
    /// What the machine is called there, or its number.
    let machine: String
    /// For ssh(1): the port, if one was given, and the host.
    private let destination: [String]
    private let options: [String]

    /// - Returns: nil for what is no such address.
    /// - Throws: When something is missing in it.
    init?(_ address: String) throws {
        guard address.lowercased().hasPrefix("ssh://") else { return nil }
        let parts = address.dropFirst(6).split(separator: "/", maxSplits: 1).map(String.init)
        guard parts.count == 2, !parts[1].isEmpty,
            let match = parts[0].wholeMatch(of: /((?:[^@]+@)?(?:\[[0-9A-Fa-f:.%]+\]|[^:@\[\]]+))(?::([0-9]{1,5}))?/)
        else { throw CommandFailure(message: "Invalid address \(address). Specify a host and a VM, such as ssh://root@oldhost/web1.") }
        self.address = address
        machine = parts[1].removingPercentEncoding ?? parts[1]
        destination = (match.2.map { ["-p", String($0)] } ?? []) + ["--", match.1.filter { $0 != "[" && $0 != "]" }]
        options = ["-o", "ConnectTimeout=15", "-o", "ServerAliveInterval=10", "-o", "ServerAliveCountMax=3"] + (try Self.sharing())
    }

    /// Whoever has to type a password types it once.
    private static func sharing() throws -> [String] {
        let folder = FileManager.default.temporaryDirectory.appending(path: "apus-ssh-\(getuid())").path
        try FileManager.default.createDirectory(atPath: folder, withIntermediateDirectories: true, attributes: [.posixPermissions: 0o700])
        let facts = try FileManager.default.attributesOfItem(atPath: folder)
        // Somebody else's could have an answer from elsewhere than the old host.
        guard facts[.type] as? FileAttributeType == .typeDirectory, (facts[.ownerAccountID] as? NSNumber)?.uint32Value == getuid(),
            let mode = (facts[.posixPermissions] as? NSNumber)?.intValue, mode & 0o077 == 0
        else { return [] }
        return ["-o", "ControlMaster=auto", "-o", "ControlPath=\(folder)/%C", "-o", "ControlPersist=60"]
    }

    /// The address as the name of a folder.
    var word: String { String(address.dropFirst(6).map { $0.isLetter || $0.isNumber || "-_.".contains($0) ? $0 : "-" }) }

    /// A line for a shell that runs a command there.
    func line(_ command: String) -> String { (["ssh"] + options + destination + [command]).map(shellWord).joined(separator: " ") }

    /// Runs a shell there.
    ///
    /// - Parameter script: Gets the machine's name as its first argument.
    /// - Returns: What it wrote.
    func run(_ script: String) async throws(Problem) -> (output: String, errors: String) {
        do {
            let result = try await ChildProcess("ssh", options + destination + ["sh -s -- " + shellWord(machine)])
                .run(input: .text(script), output: .collected(limit: 16 << 20))
            let errors = result.errors.trimmingCharacters(in: .whitespacesAndNewlines)
            guard result.isSuccess else {
                throw Problem("\(address) cannot be read. \(errors)", result.exitCode)
            }
            return (result.output, errors)
        } catch let problem as Problem { throw problem } catch { throw Problem("\(address) cannot be read: \(error)", nil) }
    }

    /// Why something there could not be done.
    struct Problem: Error, CustomStringConvertible {
        var description: String
        /// Or there was none.
        var isConnectionLost = false

        init(_ description: String, _ exitCode: Int32?) {
            self.description = description
            // ssh(1) ends so when the connection does.
            isConnectionLost = exitCode == 255
        }
    }
}
