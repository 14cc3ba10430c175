import Foundation

/// The result of a rehearsal that passed or failed.
public struct RehearsalResult: Hashable, Sendable, Codable {
    /// Task ID of the rehearsal.
    public var id: UUID
    /// In start order.
    public var vms: [RehearsedVM]
    /// Time to copy the disks. It is not part of the recovery time.
    public var copySeconds: Int?
    /// Time from the first start until all VMs were ready. Absent if the rehearsal failed.
    public var recoverySeconds: Int?
    /// Why the rehearsal failed. Absent if it passed.
    public var problem: String?

    /// Creates the result of a rehearsal that could not test any VM.
    public init(id: UUID, problem: String) { (self.id, vms, self.problem) = (id, [], String(problem.prefix(1_000))) }

    /// Derives the verdict from the VMs. Only the first 20 problems are kept, to limit the size of the configuration.
    public init(id: UUID, vms: [RehearsedVM], copySeconds: Int) {
        (self.id, self.vms, self.copySeconds) = (id, vms, copySeconds)
        let failed = vms.indices.filter { vms[$0].recoverySeconds == nil }
        for (rank, index) in failed.enumerated() {
            self.vms[index].problem = rank < 20 ? vms[index].problem.map { String($0.prefix(500)) } : nil
        }
        if vms.isEmpty {
            problem = "No replica was tested."
        } else if failed.isEmpty {
            recoverySeconds = vms.compactMap(\.recoverySeconds).max()
        } else {
            problem = "\(VMSelection(names: failed.map { vms[$0].name })) did not become ready."
        }
    }
}

/// The result of a rehearsal for one replica.
public struct RehearsedVM: Hashable, Sendable, Codable {
    public var name: VMName
    /// The age of the tested recovery point.
    public var dataLossSeconds: Int?
    /// Time from the first start of the rehearsal until this guest responded. Absent if the VM is not verified.
    public var recoverySeconds: Int?
    /// Why the VM is not verified. Only the first 20 such VMs have it.
    public var problem: String?

    public init(name: VMName, dataLossSeconds: Int? = nil, recoverySeconds: Int? = nil, problem: String? = nil) {
        (self.name, self.dataLossSeconds, self.recoverySeconds, self.problem) = (name, dataLossSeconds, recoverySeconds, problem)
    }
}
