import Foundation
import Processes

/// A libvirt or Proxmox VE host from which VMs are imported over SSH.
public struct SourceHost: Hashable, Sendable {
    /// How ssh(1) authenticates both sides.
    public enum Access: Hashable, Sendable {
        /// With the user's configuration. It may prompt for a password.
        case interactive
        /// Without prompts. The default keys and the known hosts of the service's user also apply.
        case service(identityFile: String, knownHostsFile: String)
    }

    /// The host as a URL, such as `ssh://root@old:2222`.
    public let address: String
    /// The DNS name or IP address, without brackets.
    public let hostName: String
    /// The port, if the address specifies one.
    public let port: Int?
    private let user: String?
    private let access: Access

    /// Parses `[ssh://][USER@]HOST[:PORT][/]`.
    public init(_ address: String, access: Access) throws(SourceError) {
        var text = address.trimmingCharacters(in: .whitespacesAndNewlines)
        if text.lowercased().hasPrefix("ssh://") { text.removeFirst(6) }
        if text.hasSuffix("/") { text.removeLast() }
        let pattern = /(?:(\w[\w.+\\\-]*)@)?(\[[0-9A-Fa-f:.]+(?:%[\w.]+)?\]|\w[\w.\-]*)(?::([0-9]{1,5}))?/
        let invalid = SourceError(.invalidAddress, "Invalid source host \"\(address)\". Use USER@HOST or USER@HOST:PORT.")
        guard let match = text.wholeMatch(of: pattern) else { throw invalid }
        let port = match.3.flatMap { Int($0) }
        guard (1...65_535).contains(port ?? 22) else { throw invalid }
        self.address = "ssh://" + text
        self.port = port
        self.access = access
        user = match.1.map { String($0) }
        hostName = String(match.2).filter { $0 != "[" && $0 != "]" }
    }

    /// The arguments with which ssh(1) runs a shell command on the host.
    public func sshArguments(running command: String) -> [String] {
        var options = ["ConnectTimeout=15", "ServerAliveInterval=10", "ServerAliveCountMax=3", "RequestTTY=no"]
        switch access {
        case .interactive: options += Self.sharingOptions()
        case .service(let identity, let knownHosts):
            // An explicit identity replaces the default ones.
            let defaults = ["ed25519", "ecdsa", "rsa"].map { NSHomeDirectory() + "/.ssh/id_" + $0 }
            let identities: [String] = [identity] + defaults.filter { FileManager.default.fileExists(atPath: $0) }
            options += identities.map { "IdentityFile=\"\($0)\"" }
            options += ["BatchMode=yes", "StrictHostKeyChecking=yes", "UpdateHostKeys=no", "ControlPath=none", "ForwardAgent=no"]
            options += ["UserKnownHostsFile=\"\(knownHosts)\" ~/.ssh/known_hosts", "Ciphers=^aes128-gcm@openssh.com"]
        }
        var arguments: [String] = options.flatMap { ["-o", $0] }
        if let port { arguments += ["-p", String(port)] }
        let destination: String = user.map { "\($0)@\(hostName)" } ?? hostName
        return arguments + ["--", destination, command]
    }

    /// A local shell command that runs a shell command on the host.
    public func shellCommand(running command: String) -> String {
        "ssh " + sshArguments(running: command).map(Self.quote).joined(separator: " ")
    }

    /// Runs a shell script with one argument.
    func run(_ script: String, argument: String = "") async throws(SourceError) -> ScriptOutput {
        let arguments = sshArguments(running: "sh -s -- " + Self.quote(argument))
        let input = ScriptOutput.prelude + "\n" + script
        let result: ProgramResult
        do {
            if access == .interactive {
                result = try await ChildProcess("ssh", arguments).run(input: .text(input), output: .collected(limit: 16 << 20))
            } else {
                let program = Program(["ssh"] + arguments, timeout: .seconds(120), termination: .immediate, outputLimit: 16 << 20)
                result = try await program.run(input: input)
            }
        } catch { throw SourceError(.failed, "\(address) cannot be read: \(error)") }
        guard !result.timedOut else { throw SourceError(.connectionLost, "\(address) did not respond within 2 minutes.") }
        let errors = result.errors.trimmingCharacters(in: .whitespacesAndNewlines)
        guard result.isSuccess else { throw SourceError("\(address) cannot be read. \(errors)", sshExitCode: result.exitCode) }
        return ScriptOutput(result.output, errors: errors)
    }

    /// Quotes any text as one shell word. It works on scalars, because a combining mark can hide a quote in a character.
    static func quote(_ text: String) -> String {
        let parts: [String] = text.unicodeScalars.map { $0 == "'" ? "'\\''" : String($0) }
        return "'" + parts.joined() + "'"
    }

    /// Shares one connection between commands, so that the user enters a password once. This needs a private directory.
    private static func sharingOptions() -> [String] {
        let directory = FileManager.default.temporaryDirectory.appending(path: "apus-ssh-\(getuid())").path
        var status = stat()
        guard mkdir(directory, 0o700) == 0 || errno == EEXIST, lstat(directory, &status) == 0 else { return [] }
        guard status.st_mode & S_IFMT == S_IFDIR, status.st_uid == getuid(), status.st_mode & 0o077 == 0 else { return [] }
        return ["ControlMaster=auto", "ControlPath=\(directory)/%C", "ControlPersist=60"]
    }
}
