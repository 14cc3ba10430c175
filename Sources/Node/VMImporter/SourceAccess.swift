import ClusterAPI
import ClusterModel
import DurableFiles
import Executors
import Foundation
import Processes
import SourceHosts

/// The SSH key of a node, and the host keys that administrators have confirmed on it.
struct SourceAccess: Sendable {
    private let node: NodeName
    private let identityFile: String
    private let knownHostsFile: String
    /// Serializes changes to both files.
    private let gate = SerialGate()

    init(directory: String, node: NodeName) {
        (self.node, identityFile, knownHostsFile) = (node, directory + "/id_ed25519", directory + "/known_hosts")
    }

    private var access: SourceHost.Access { .service(identityFile: identityFile, knownHostsFile: knownHostsFile) }

    /// The VM at an `ssh://` address; nil for any other text.
    func vm(at address: String) throws(SourceError) -> SourceVM? { try SourceVM(address, access: access) }

    /// Returns the line for `authorized_keys`, and creates the key if the node has none.
    @discardableResult
    func publicKey() async throws -> String {
        try await gate.run { () async throws -> String in
            if !FileManager.default.fileExists(atPath: identityFile) { try await createKey() }
            return try await keygen(["-y", "-f", identityFile])
        }
    }

    /// ssh-keygen does not sync its files, and a power failure must not leave an empty key.
    private func createKey() async throws {
        let temporary = "\(identityFile).\(UUID().uuidString)"
        _ = try await keygen(["-q", "-t", "ed25519", "-N", "", "-C", "apus-import@\(node)", "-f", temporary])
        try DurableFile.replace(identityFile, with: Array(Data(contentsOf: URL(filePath: temporary))))
        for file in [temporary, temporary + ".pub"] { try FileManager.default.removeItem(atPath: file) }
    }

    private func keygen(_ arguments: [String]) async throws -> String {
        let result = try await Program(["ssh-keygen"] + arguments, timeout: .seconds(30)).run()
        if result.isMissing { throw APIError(.refused, "\(node) has no SSH client. Install the package openssh-client.", node: node) }
        guard result.isSuccess else { throw APIError(.failed, "Cannot use the SSH key \(identityFile): \(result.errors)", node: node) }
        return result.output.trimmingCharacters(in: .whitespacesAndNewlines)
    }

    /// Logs in to a host and lists its VMs, or reports what the login lacks.
    func inspect(_ request: ImportHostRequest) async throws -> ImportHost {
        let host = try SourceHost(request.host, access: access)
        var reply = ImportHost(node: node, access: .ready, publicKey: try await publicKey())
        if let fingerprint = request.hostKey { try await trust(fingerprint, among: scan(host)) }
        do throws(SourceError) {
            reply.vms = try await host.list().map {
                ImportCandidate(name: $0.name, source: SourceVM(host: host, name: $0.id).address, state: ImportSourceState($0.state))
            }
        } catch {
            switch error.kind {
            case .authentication: reply.access = .denied
            case .hostKey:
                let keys = try await scan(host)
                let key = keys.first { $0.algorithm == "ssh-ed25519" } ?? keys.min { $0.algorithm < $1.algorithm }
                reply.hostKey = key?.fingerprint
                reply.access = try trustedKeys().contains { $0.host == key?.host } ? .changedHostKey : .unknownHostKey
            default: throw error
            }
        }
        return reply
    }

    private func scan(_ host: SourceHost) async throws -> [HostKey] {
        let arguments = ["-T", "10", "-p", String(host.port ?? 22), "--", host.hostName]
        let keys = HostKey.parse(try await ChildProcess("ssh-keyscan", arguments).run(output: .collected(limit: 1 << 20)).output)
        guard !keys.isEmpty else {
            throw APIError(
                .failed, "\(node) cannot read the host key of \(host.address). Check the address and the SSH server.", node: node)
        }
        return keys
    }

    /// Replaces the trusted key of a host. Its other keys are not verified, so they are not stored.
    func trust(_ fingerprint: String, among offered: [HostKey]) async throws {
        guard let key = offered.first(where: { $0.matches(fingerprint) }) else {
            let fingerprints = offered.map(\.fingerprint).sorted().joined(separator: ", ")
            throw APIError(
                .refused, "The host has no key with that fingerprint. It presents \(fingerprints). Check its address.", node: node)
        }
        try await gate.run { () async throws in
            let keys = try trustedKeys().filter { $0.host != key.host } + [key]
            try DurableFile.replace(knownHostsFile, with: Array(keys.map(\.line).joined().utf8))
        }
    }

    func trustedKeys() throws -> [HostKey] {
        guard FileManager.default.fileExists(atPath: knownHostsFile) else { return [] }
        return HostKey.parse(try String(contentsOfFile: knownHostsFile, encoding: .utf8))
    }
}

extension ImportSourceState {
    init(_ state: SourceVM.State) {
        switch state {
        case .off: self = .stopped
        case .running: self = .running
        case .suspended: self = .suspended
        }
    }
}
