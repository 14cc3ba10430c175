import ClusterModel
import Foundation

extension ClusterState {
    /// Guests that are paused for lack of memory, and guests whose memory a node cannot reclaim.
    ///
    /// - Parameter conditions: An entry for each node that responds.
    func memoryProblems(conditions: [NodeID: NodeCondition?]) -> [ProtectionProblem] {
        conditions.flatMap { id, condition -> [ProtectionProblem] in
            guard let node = nodes[id], node.presence == .up, let faults = condition?.memoryFaults else { return [] }
            let owned = machines.values.filter { $0.owner == id && $0.desired == .running }
            return Dictionary(grouping: owned) { faults[$0.machine.definition.id.uuidString] }.compactMap { fault, vms in
                guard let fault else { return nil }
                let names = vms.map(\.name).sorted()
                return ProtectionProblem(
                    .memory, fault.severity == .blocking ? .critical : .warning,
                    "The memory of \(VMSelection(names: names)) needs attention: \(node.name) \(fault.problem).", remedy: fault.remedy,
                    node: node.name, machines: names)
            }
        }
    }
}
