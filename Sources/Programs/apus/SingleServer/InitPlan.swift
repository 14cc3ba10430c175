import ArgumentParser
import ClusterAPI
import ClusterModel
import Foundation
import HostSetup

/// The remaining steps of `apus init`; nil for a completed step. Creating a plan checks the input and changes nothing.
struct InitPlan {
    let node: NodeName
    private(set) var setup: SetUpNode?
    private(set) var cluster: ClusterName?
    private(set) var volume: FirstVolume?
    private(set) var user: UserName?
    private(set) var warnings: [String] = []

    /// - Parameter state: nil if the host is not a node yet.
    init(_ options: InitCommand, on state: SingleServer.State?) async throws {
        if let state {
            node = state.node
            try requireMatch(options, state)
        } else {
            var setup = try SetUpNode.parse([])
            setup.name = options.name?.rawValue
            setup.address = try options.address ?? setup.onlyAddress()
            setup.migrationAddress = options.migrationAddress
            node = try NodeName(setup.ownName())
            self.setup = setup
            for address in Set([setup.address, setup.migrationAddress].compactMap(\.self)).sorted() { try await check(address) }
            if try setup.defaultAcceleration() != .kvm {
                warnings.append("The CPU offers no hardware virtualization, so VMs will be slow. Enable it in the firmware settings.")
            }
        }
        if state?.cluster == nil {
            do { cluster = try options.cluster ?? ClusterName(node.rawValue) } catch {
                throw CommandFailure(message: "\(error) Specify a cluster name with --cluster.")
            }
            if options.cluster == nil {
                warnings.append("The cluster is named after this node, and you cannot rename it later. To choose a name, use --cluster.")
            }
        }
        do {
            volume = try await FirstVolume.plan(
                path: options.volume, label: options.label, byteCount: options.size, existing: state?.volumes ?? [:])
        } catch let error as SetupError { throw CommandFailure(message: error.message) }
        let users = state?.users ?? [:]
        guard options.user != nil || !users.values.contains(.administrator) else { return }
        let name = try options.user ?? UserName("admin")
        switch users[name] {
        case nil: user = name
        case .administrator: warnings.append("User \(name) already exists and keeps the current password. See: apus user set --help")
        default: throw CommandFailure(message: "User \(name) already exists and is not an administrator. Specify another name with --user.")
        }
    }

    /// One sentence for each step.
    var steps: [String] {
        let size = volume?.byteCount.map { " (\(Units.bytes($0)))" } ?? ""
        let steps: [String?] = [
            setup?.address.map { "Set up the node \(node) with the address \($0)." }, cluster.map { "Create the cluster \($0)." },
            volume.map { "Use \($0.path)\(size) as the volume \($0.label)." }, user.map { "Add the administrator \($0)." },
        ]
        return steps.compactMap(\.self)
    }

    private func requireMatch(_ options: InitCommand, _ state: SingleServer.State) throws {
        guard state.nodeCount == 1 else {
            throw CommandFailure(
                message: "\(node) belongs to a cluster of \(state.nodeCount) nodes. To use it as a single server, evict it first.")
        }
        func require(_ option: String, _ requested: String?, equals current: String?) throws {
            guard let requested, let current, requested != current else { return }
            let alternative = state.cluster == nil ? ", or edit \(SetUpNode.standardFile) and restart apusd" : ""
            throw CommandFailure(message: "This host is already set up with \(option) \(current). Omit \(option)\(alternative).")
        }
        try require("--name", options.name?.rawValue, equals: node.rawValue)
        try require("--address", options.address, equals: state.address)
        try require("--cluster", options.cluster?.rawValue, equals: state.cluster)
    }

    /// Corosync needs the address at every boot, even without other nodes.
    private mutating func check(_ address: String) async throws {
        let found = try await HostProgram.run(["ip", "-oneline", "address", "show", "scope", "global", "to", address])
        guard found.isSuccess, !found.text.isEmpty else {
            throw CommandFailure(
                message: "\(address) is not a network address of this host. Select one from: ip -brief address show scope global")
        }
        guard found.text.contains(" dynamic ") else { return }
        warnings.append(
            "\(address) is a dynamic address. VMs cannot start if it changes, so reserve it on the DHCP server or make it static.")
    }
}
