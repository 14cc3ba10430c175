import ClusterModel

/// Decides before a host is drained whether VMs with enlarged ``VirtioQueues`` let a rolling update complete.
public enum QEMUUpdateCheck: Hashable, Sendable {
    case proceed
    /// The update can complete, but some VMs cannot run on the updated host until they restart.
    case warn(String)
    /// The update would be left with VMs that no node can receive.
    case stop(String)

    /// - Parameters:
    ///   - node: The next node of the update.
    ///   - due: The version of QEMU that it gets; nil if its version stays.
    ///   - versions: The current QEMU version of each node that responds.
    ///   - enlarged: The running VMs that have enlarged queues.
    public init(for node: ClusterNode, installing due: String?, versions: [NodeID: String], enlarged: Set<VMName>, in state: ClusterState) {
        func isShutDown(_ vm: ClusterMachine) -> Bool {
            vm.stopsForDrain && state.nodes[vm.owner].map(vm.isSavedByDrain) != true
        }
        let affected = enlarged.sorted().compactMap { state.machines[$0] }.filter { !isShutDown($0) }
        let updated = Set(versions.filter { VirtioQueues.areRejected(byQEMU: $0.value) }.keys)
        let accepting = Set(versions.keys).subtracting(updated)
        let target = updated.min().map(state.name)
        guard let due, VirtioQueues.areRejected(byQEMU: due), !updated.contains(node.id) else {
            let stuck = affected.filter { $0.owner == node.id && !$0.stopsForDrain }
            guard let target, !stuck.isEmpty, accepting.isSubset(of: [node.id]) else {
                self = .proceed
                return
            }
            self = .stop(
                "\(node.name) cannot be drained. The other nodes have QEMU 11.1 or later, which \(Self.cannotReceive(stuck)) "
                    + Self.remedy(on: "\(target)"))
            return
        }
        let cause = "The update installs QEMU \(due) on \(node.name), which"
        // The other hosts of the update are expected to get the same version.
        let blocked =
            accepting.isSubset(of: state.update?.nodes ?? [])
            ? affected : affected.filter { $0.owner == node.id && $0.policy?.departure == .stop }
        let saved = state.machines.values.filter { $0.savedState?.hasEnlargedQueues == true }.map(\.name.rawValue).sorted()
        var warnings: [String] = []
        if !affected.isEmpty {
            warnings.append(
                "\(cause) \(Self.cannotReceive(affected)) Restart them there: \(VirtioQueues.remedy(for: "NAME", on: "\(node.name)")).")
        }
        if !saved.isEmpty {
            warnings.append(
                "QEMU \(due) cannot load the saved state of \(abbreviatedList(saved)). Start these VMs while a node has the earlier version, "
                    + "and shut them down.")
        }
        if !blocked.isEmpty {
            let first = target == nil ? "Update one host first: apus cluster update \(node.name). " : ""
            self = .stop("\(cause) \(Self.cannotReceive(blocked)) \(first)\(Self.remedy(on: target.map { "\($0)" } ?? "\(node.name)"))")
        } else {
            self = warnings.isEmpty ? .proceed : .warn(warnings.joined(separator: " "))
        }
    }

    private static func cannotReceive(_ vms: [ClusterMachine]) -> String {
        "cannot receive VMs whose virtio queues an earlier QEMU version has enlarged: \(abbreviatedList(vms.map(\.name.rawValue)))."
    }

    private static func remedy(on node: String) -> String {
        "Restart each of these VMs on \(node) with `\(VirtioQueues.remedy(for: "NAME", on: node))`, and repeat the update. To let the update "
            + "shut down and restart a VM instead, run `apus vm set NAME drain=stop`."
    }
}
