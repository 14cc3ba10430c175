import ClusterModel
import Foundation

/// The one rule for protections: it compares each VM before and after a change (decision 0130).
extension ClusterState {
    /// The protections that the VMs of this configuration lack in another one, sorted by VM. A deleted VM has no losses.
    public func losses(becoming after: ClusterState) -> [ProtectionLoss] {
        let (old, new) = (ProtectionIndex(of: self), ProtectionIndex(of: after))
        let hasSameSettings = old == new
        var byID: [UUID: ClusterMachine]?
        var found: [VMName: [ProtectionLoss]] = [:]
        for vm in machines.values where !vm.machine.isIncomplete {
            let id = vm.machine.definition.id
            var successor = after.machines[vm.name]
            if successor?.machine.definition.id != id {
                byID = byID ?? Dictionary(after.machines.values.map { ($0.machine.definition.id, $0) }) { first, _ in first }
                successor = byID?[id]
            }
            guard let successor, !hasSameSettings || !vm.hasSameProtection(as: successor) else { continue }
            let losses = ProtectionComparison(before: vm, after: successor, oldIndex: old, newIndex: new).losses
            if !losses.isEmpty { found[vm.name] = losses }
        }
        return found.sorted { $0.key < $1.key }.flatMap(\.value)
    }

    /// The losses that the commands of a request would cause. Commands that the log would reject have none.
    public func losses(of commands: [ClusterCommand]) -> [ProtectionLoss] {
        var (after, place) = (self, CommandPlace(index: appliedIndex + 1, time: WallTime(milliseconds: 0)))
        place.isRequest = true
        do { try after.applyTransaction(commands, if: [], at: place) } catch { return [] }
        return losses(becoming: after)
    }

    /// The losses of a VM that gets another definition.
    public func losses(redefining name: VMName, as definition: VMDefinition) -> [ProtectionLoss] {
        // The losses of a VM do not depend on the other VMs.
        var before = self
        before.machines = machines[name].map { [name: $0] } ?? [:]
        var after = before
        after.machines[name]?.planned = definition
        return before.losses(becoming: after)
    }

    /// The losses of the VMs whose possible owners include an evicted node.
    public func losses(evicting node: NodeName) -> [ProtectionLoss] {
        var request = ProtectionImpactRequest()
        request.evictedNodes = [node]
        return protectionImpact(of: request).losses ?? []
    }

    /// The commands to propose for a request, so that the log compares the protections when it commits them.
    public func guarding(_ commands: [ClusterCommand], with consent: LossConsent) -> [ClusterCommand] {
        hasLevel(Self.safeDefaultsLevel) && !commands.isEmpty ? [.guarded(commands: commands, consent: consent)] : commands
    }

    mutating func applyGuarded(_ commands: [ClusterCommand], with consent: LossConsent, at place: CommandPlace) throws(CommandRejection) {
        var (after, place) = (self, place)
        place.isRequest = true
        try after.applyTransaction(commands, if: [], at: place)
        try consent.rejectUnaccepted(losses(becoming: after))
        self = after
    }
}

extension LossConsent {
    /// Rejects a command unless its request names all losses.
    func rejectUnaccepted(_ losses: [ProtectionLoss]) throws(CommandRejection) {
        let refused = unaccepted(among: losses)
        guard refused.isEmpty else { throw .lossNotAccepted(refused) }
    }
}

extension ClusterMachine {
    fileprivate func hasSameProtection(as other: ClusterMachine) -> Bool {
        machine.definition == other.machine.definition && planned == other.planned && policy == other.policy
            && replication == other.replication && machine.encryption == other.machine.encryption
    }
}
