import ClusterModel
import Foundation

/// The Ceph cluster of a lab. Only the nodes and `san` can reach it. `Lab/ceph/cluster.sh` runs its daemons.
public struct LabCeph: Sendable {
    private let daemons: CephDaemons

    public let pool = "apus"
    /// The user for Apus, without the prefix `client.`. It has `profile rbd`.
    public let user = "apus"
    /// The key of ``user``, in base64.
    public let key: String

    public var monitors: [String] { daemons.addresses.map { "[v2:\($0):3300]" } }
    /// A client's `ceph.conf`. Like ``keyringFile``, it has the same path on the host and in all members.
    public var configFile: String { daemons.lab.folder.ceph + "/ceph.conf" }
    public let keyringFile: String
    /// The options with which `apus disk add ceph` connects.
    public var connectionArguments: [String] { ["--config", configFile, "--user", user, "--keyring", keyringFile] }

    fileprivate init(_ lab: Lab) throws(LabError) {
        daemons = CephDaemons(lab: lab)
        keyringFile = lab.folder.ceph + "/ceph.client.apus.keyring"
        guard let match = Files.text(keyringFile)?.firstMatch(of: /key = (\S+)/) else {
            throw .file(path: keyringFile, reason: "the file is missing or has no key")
        }
        key = String(match.1)
    }

    /// Describes an image of the pool, which does not have to exist.
    public func image(_ name: String) -> RBDImage { RBDImage(monitors: monitors, pool: pool, image: name, user: user, key: Secret(key)) }

    /// Runs `ceph` as `client.admin` and returns its standard output.
    @discardableResult
    public func admin(_ arguments: [String]) async throws(LabError) -> String { try await daemons.run(["run", "ceph"] + arguments) }

    /// Runs `rbd` as `client.admin` and returns its standard output.
    @discardableResult
    public func rbd(_ arguments: [String]) async throws(LabError) -> String { try await daemons.run(["run", "rbd"] + arguments) }

    /// Returns the blocklisted client addresses.
    public func blocklist() async throws(LabError) -> [String] {
        try await admin(["osd", "blocklist", "ls"]).split(whereSeparator: \.isWhitespace).filter { $0.contains("/") }.map(String.init)
    }

    /// Waits until the OSDs of all running hosts are up and the pool is active. If all hosts run, it also waits for the recovery.
    public func waitUntilActive() async throws(LabError) { try await daemons.waitUntilActive() }

    /// Starts a client that writes to the pool. When you terminate it, it prints its longest stall in seconds.
    public func startStallProbe() throws(LabError) -> RunningCommand {
        try daemons.lab.san.start(daemons.command(["admin", "measure-stall"]))
    }

    // MARK: Faults

    /// Suspends all daemons. Their connections stay open.
    public func freeze() { signal(SIGSTOP) }
    public func thaw() { signal(SIGCONT) }

    /// Kills all daemons and waits until they have restarted.
    public func restart() async throws(LabError) {
        signal(SIGKILL)
        try await waitUntilActive()
    }

    /// Sends a signal to the daemons. A daemon that exits restarts after half a second.
    public func signal(_ signal: Int32, programs: [String] = ["ceph-mon", "ceph-osd", "ceph-mgr"]) {
        for member in [daemons.lab.san] + daemons.lab.nodes.map(\.member) {
            for process in programs.flatMap(member.processes(named:)) { kill(process, signal) }
        }
    }

    /// Disconnects the OSDs from the monitors. They keep serving clients, but do not learn of new blocklist entries.
    public func holdMaps() async throws(LabError) {
        for host in daemons.hosts where host.isRunning { try await daemons.run(["hold-maps"], on: host) }
    }

    /// Ends ``holdMaps()``, if it is in effect.
    public func releaseMaps() async throws(LabError) {
        for host in daemons.hosts where host.isRunning { try await daemons.run(["release-maps"], on: host) }
    }
}

extension Lab {
    /// Returns the Ceph cluster of a lab with ``LabStorage/ceph`` or ``LabStorage/mixed``.
    public func ceph() throws(LabError) -> LabCeph {
        guard description.storage.hasCeph else {
            throw .refused("Lab \(folder.prefix) has no Ceph cluster. Create a lab with `apus lab up --storage ceph`.")
        }
        return try LabCeph(self)
    }
}
