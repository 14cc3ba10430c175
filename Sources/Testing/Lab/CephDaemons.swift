import Foundation

/// Creates and starts the daemons of a ``LabCeph``.
struct CephDaemons: Sendable {
    let lab: Lab

    private var options: CephOptions { lab.description.ceph }
    /// The members that have a monitor and an OSD.
    var hosts: [LabMember] { options.isHyperconverged ? lab.nodes.map(\.member) : [lab.san] }
    var addresses: [String] { options.isHyperconverged ? lab.nodes.compactMap { $0.address(on: .storage) } : [LabNetwork.sanAddress] }

    /// Checks that Ceph is installed. If `APUS_CEPH_RELEASE` names a Debian release, prepares that system and returns its directory.
    static func findSystem(for description: LabDescription, tools: LabTools) async throws(LabError) -> String? {
        guard description.storage.hasCeph else { return nil }
        if let release = ProcessInfo.processInfo.environment["APUS_CEPH_RELEASE"], !release.isEmpty {
            return try await tools.system(of: release, packages: "ceph-node")
        }
        let programs = ["ceph-mon", "ceph-osd"] + (description.ceph.hasManager ? ["ceph-mgr"] : [])
        guard programs.allSatisfy(LabBuilder.isInstalled) else {
            throw .refused("Ceph is not installed. Run `apt install \(programs.joined(separator: " ")) qemu-block-extra`.")
        }
        return nil
    }

    /// Creates the cluster and its pool. All hosts must be running.
    func create(system: String?) async throws(LabError) {
        try Files.makeFolder(lab.folder.ceph, mode: 0o700)
        if let system { try await Command.check(["ln", "-s", system + "/usr", lab.folder.ceph + "/usr"]) }
        try await run(["configure"] + addresses)
        // Each host waits for a quorum of monitors.
        do {
            try await withThrowingDiscardingTaskGroup { group in
                for (number, host) in hosts.enumerated() { group.addTask { try await run(["create", "\(number)"], on: host) } }
            }
        } catch { throw .refused("Cannot create the Ceph cluster of lab \(lab.folder.prefix): \(error)") }
        if options.hasManager { try await run(["start-manager"]) }
        try await waitUntilActive()
        if options.hasManager { try await run(["admin", "wait-for-manager"]) }
    }

    /// Starts the daemons of a node that was powered on, if it has any.
    func start(on node: LabNode) async throws(LabError) {
        if options.isHyperconverged { try await run(["start", "\(node.number - 1)"], on: node.member) }
    }

    func waitUntilActive() async throws(LabError) { try await run(["admin", "wait", "\(hosts.count(where: \.isRunning))"]) }

    @discardableResult
    func run(_ arguments: [String], on host: LabMember? = nil) async throws(LabError) -> String {
        try await (host ?? lab.san).check(command(arguments), seconds: 180)
    }

    func command(_ arguments: [String]) -> [String] { [lab.tools.scripts + "/ceph/cluster.sh", lab.folder.ceph] + arguments }
}
