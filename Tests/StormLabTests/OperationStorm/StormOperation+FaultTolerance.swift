import ClusterAPI
import ClusterModel
import Foundation
import NodeClient

@testable import ClusterTesting

extension StormOperation {
    /// The setting stays for the following rounds, so that all other operations and faults meet a VM with a standby.
    static let faultTolerance: [Self] = [Self("fault-tolerance", when: \.vm.mayBeFaultTolerant) { try await $0.changeFaultTolerance() }]
}

extension StormCall {
    /// With a QEMU before 11.1, the cluster must refuse the setting.
    fileprivate func changeFaultTolerance() async throws {
        let isEnabled = vm.status?.faultTolerance == nil ? pick([true, true, false]) : pick([true, false])
        // Other operations leave these settings behind.
        let settings = isEnabled ? "faultTolerance=yes sharedMemory=no minMemory=none" : "faultTolerance=no"
        guard try await apus("vm set \(vm) \(settings)") else { return }
        afterRound { [storm, vm] in
            guard !storm.isRestoringInPlace(vm), let status = storm.statuses[vm.name] else { return }
            guard ((status.planned ?? status.machine.definition).isFaultTolerant == true) == isEnabled else {
                throw Unexpected("`apus vm set \(vm) \(settings)` succeeded, but had no effect: \(status)")
            }
            let version = try await storm.sites.hq.client().facts().qemuVersion
            if isEnabled, !FaultTolerance.supports(qemuVersion: version) {
                throw Unexpected("\(vm) is fault-tolerant with QEMU \(version).")
            }
        }
        guard isEnabled == (vm.status?.faultTolerance == nil) else { return }
        vm.allow([.stops, .reboots])
        try await apus("vm restart \(vm) --force")
    }
}

extension VMModel {
    fileprivate var mayBeFaultTolerant: Bool { isRunning && !isReplicated && !definedDisks.contains { $0.isThin == true } }
}

extension VMStatus {
    /// The nodes that must have a QEMU process of the VM in an idle cluster.
    var expectedHosts: [NodeName] { state == .stopped ? [] : [owner, faultTolerance?.standby].compactMap(\.self).sorted() }

    /// Why a running fault-tolerant VM is not protected yet; nil if it is, or need not be.
    var standbyProblem: String? {
        let isWanted = machine.definition.isFaultTolerant == true && (planned ?? machine.definition).isFaultTolerant == true
        guard isWanted, state == .running, faultTolerance?.state != .synchronized else { return nil }
        return "has no synchronized standby (\(faultTolerance?.problem ?? "no problem reported"))"
    }
}
