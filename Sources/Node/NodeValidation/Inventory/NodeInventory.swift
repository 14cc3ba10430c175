import ClusterModel
import Validation
import ValidationReport

/// Everything that a node found out about itself for a validation. Collected once a run; ``NodeTest/Work/facts(_:)`` judges it.
///
/// What could not be read is nil or empty, and named in ``unreadable``: a judge must not take "unknown" for "absent". Nodes of other versions
/// send and read this too, so a field that is added later is optional.
struct NodeInventory: Hashable, Sendable, Codable {
    var node: NodeName
    /// The node's clock when it began to collect.
    var collectedAt: WallTime
    var hardware = HardwareFacts()
    var software = SoftwareFacts()
    var network = NetworkFacts()
    var storage = StorageFacts()
    var system = SystemFacts()
    var hypervisor = HypervisorFacts()
    var unreadable: [UnreadableFact] = []

    /// That something is not known is told, and why; it is no pass.
    func unknown(_ what: String, fact: String? = nil, subject: FindingSubject? = nil) -> ValidationFinding {
        let reasons = unreadable.filter { $0.what == fact ?? what }.map(\.reason)
        return .warning(
            subject ?? .node(node),
            reasons.isEmpty
                ? "\(node) did not report its \(what)." : "\(node) could not determine its \(what). \(reasons.joined(separator: " "))",
            // The same for all nodes, so that a report says it once.
            cure: "Fix the reported problem on the node, then run this test again.")
    }

    func role(_ name: String) -> AddressRole? { network.roles.first { $0.role == name } }
    func isBond(_ adapter: String) -> Bool { network.adapters.first { $0.name == adapter }?.kind == "bond" }
}

extension NodeInventory {
    /// A line under the node's name: processor, memory, distribution. Unknown parts are left out.
    var summary: String {
        var parts: [String] = []
        if let model = hardware.processors.model { parts.append(hardware.processors.threads.map { "\(model), \($0) threads" } ?? model) }
        if let bytes = hardware.memory.totalBytes { parts.append("\(FigureText.bytes(bytes)) memory") }
        if let name = software.distributionName { parts.append(name) }
        return parts.joined(separator: ", ")
    }
}

/// Something that a node should have been able to read of itself and could not.
struct UnreadableFact: Hashable, Sendable, Codable {
    /// The part of the inventory: "firmware", "iSCSI initiator".
    var what: String
    /// What the system said, with the file or program: a sentence.
    var reason: String
    init(_ what: String, reason: String) {
        self.what = what
        self.reason = reason
    }
}

extension NodeInventory {
    /// Whether the node's QEMU cannot receive VMs with enlarged ``VirtioQueues``.
    var rejectsEnlargedQueues: Bool { VirtioQueues.areRejected(byQEMU: software.qemuVersion ?? "") }
}
