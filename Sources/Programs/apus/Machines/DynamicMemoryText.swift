import ClusterModel

/// Formats the dynamic memory of a VM.
enum DynamicMemoryText {
    /// For example `4 GiB`, or `1 GiB to 4 GiB, high priority`.
    static func range(of definition: VMDefinition) -> String {
        let maximum = Units.mebibytes(definition.memoryMiB)
        guard let minimum = definition.minMemoryMiB else { return maximum }
        return "\(Units.mebibytes(minimum)) to \(maximum), \((definition.memoryPriority ?? .normal).rawValue) priority"
    }

    /// The rows of `apus vm show`. A row without a value is omitted.
    static func rows(of status: VMStatus) -> [(String, String?)] {
        let memory = status.dynamicMemory
        return [
            ("Memory", range(of: status.machine.definition)),
            ("  Assigned", memory.map { Units.mebibytes($0.assignedMiB) + ($0.isPaused ? " (exceeded, so the guest is paused)" : "") }),
            ("  Demand", memory?.demandMiB.map { Units.mebibytes($0) }),
            ("  Startup", status.startupMemoryMiB.map { Units.mebibytes($0) }),
            ("  Balloon", memory.map(balloon)),
        ]
    }

    private static func balloon(_ memory: DynamicMemoryStatus) -> String {
        switch memory.balloon {
        case .untested: "not tested yet"
        case .working: "working"
        case .failed: "failed" + (memory.problem.map { ": \($0)" } ?? "")
        }
    }
}
