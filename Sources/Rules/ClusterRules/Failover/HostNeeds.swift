import ClusterModel

/// The volumes and host files that a VM needs to start.
struct HostNeeds: Hashable {
    var disks: [DiskID]
    var files: [String]

    /// - Parameter images: The image library, for the volumes of the VM's CD-ROMs.
    init(of vm: ClusterMachine, images: [ImageName: LibraryImage]) {
        let definition = vm.machine.definition
        disks = vm.machine.disks + (definition.cdroms ?? []).compactMap { $0.image.flatMap { images[$0]?.extent.disk } }
        files = definition.bootFiles
    }
}

/// Why a node cannot run a VM.
struct NodeObstacle {
    var cause: VMForecast.Cause
    /// A predicate whose subject is the node.
    var text: String
}

extension NodeCondition {
    /// Whether ``obstacle(for:)`` can find anything.
    var isDegraded: Bool { systemDiskProblem != nil || missingFiles?.isEmpty == false || volumes.contains { $0.access == .failed } }

    /// The known fault that prevents the start of a VM. An unknown fact is no obstacle, because it must not block a failover.
    func obstacle(for needs: HostNeeds) -> NodeObstacle? {
        if let volume = volumes.first(where: { $0.access == .failed && needs.disks.contains($0.disk) }) {
            return NodeObstacle(cause: .storage, text: "cannot access the volume \(volume.label)")
        }
        if let systemDiskProblem { return NodeObstacle(cause: .systemDisk, text: systemDiskProblem) }
        return missingFiles?.first(where: needs.files.contains).map { NodeObstacle(cause: .incompatible, text: "lacks the file \($0)") }
    }
}

extension ClusterMachine {
    /// The definition that the next start uses. Pending changes apply unless the VM continues from a saved state.
    public var startDefinition: VMDefinition { (savedState == nil ? planned : nil) ?? machine.definition }

    /// The VM with its ``startDefinition``.
    var starting: ClusterMachine {
        guard planned != nil else { return self }
        var vm = self
        vm.machine.definition = startDefinition
        return vm
    }
}

extension ClusterState {
    /// The fact that placement assumed in favor of a destination; nil if all facts that the VM needs are known.
    func assumption(about node: NodeFacts, for vm: ClusterMachine) -> String? {
        guard let condition = node.condition else { return "\(node.node) does not report its condition. Update Apus on that node." }
        let needs = HostNeeds(of: vm.starting, images: images ?? [:])
        if let disk = needs.disks.first(where: { condition.access(to: $0) ?? .pending == .pending }) {
            return "\(node.node) has not confirmed its access to the volume \(volumes[disk] ?? disk.description) yet."
        }
        return condition.missingFiles == nil && !needs.files.isEmpty ? "\(node.node) cannot check the boot files of the VM." : nil
    }
}

extension VMDefinition {
    /// The memory of the guest and of QEMU: its own data, the page tables, and up to 1 GiB of L2 cache for each thin disk.
    public var hostMemoryMiB: Int {
        let caches: UInt64 = disks.filter { $0.isThin == true }.reduce(0) { $0 + min($1.byteCount / 8_192, 1 << 30) }
        return memoryMiB + memoryMiB / 256 + 64 + Int(caches >> 20)
    }
}
