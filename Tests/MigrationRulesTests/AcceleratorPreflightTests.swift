import ClusterModel
import Foundation
import MigrationRules
import Testing

/// Goal: the accelerator of the running VM decides where it can migrate, not the one that its node uses for new VMs.
@Suite("Accelerators in the pre-flight check")
struct AcceleratorPreflightTests {
    private static func node(_ name: String, _ acceleration: Acceleration, receives: [Acceleration]? = nil) -> NodeFacts {
        var facts = NodeFacts(
            node: NodeName(unchecked: name), apusVersion: "1", qemuVersion: "7", acceleration: acceleration, accelerationEvidence: "",
            machineTypes: ["pc-q35-7.2"], cpuModels: ["Nehalem"], memoryTotalMiB: 8_000, memoryAvailableMiB: 8_000, bridges: [],
            disks: [DiskID("d")], machinesRunning: 0, acceptsPostCopy: true)
        facts.accelerations = receives
        return facts
    }

    private static func check(running: Acceleration, from source: NodeFacts, to destination: NodeFacts) -> [String] {
        let definition = VMDefinition(
            name: VMName(unchecked: "web"), id: UUID(), memoryMiB: 512, vcpus: 1, cpuModel: "Nehalem", machineType: "pc-q35-7.2",
            firmware: .bios, disks: [], interfaces: [])
        let machine = VirtualMachine(
            definition: definition, extents: [:], firmwareVariables: nil, ownershipSlot: OwnershipSlot(disk: DiskID("d"), index: 0))
        return refusals(
            of: MigrationOrder(vm: machine.name, destination: destination.node, kind: .live),
            given: PreflightFacts(
                machine: machine, state: .running, owner: source.node, source: source, destination: destination, machinesOnDestination: [],
                isMigrating: false, acceleration: running))
    }

    @Test func followsTheVM() {
        let (emulating, current) = (Self.node("n1", .tcg), Self.node("n2", .kvm, receives: [.kvm, .tcg]))
        #expect(Self.check(running: .kvm, from: emulating, to: current).isEmpty)
        #expect(Self.check(running: .tcg, from: emulating, to: current).isEmpty)
        #expect(Self.check(running: .kvm, from: emulating, to: Self.node("n2", .tcg, receives: [.tcg])).first?.contains("with kvm") == true)
        // An older version would build the VM with its own accelerator.
        #expect(Self.check(running: .tcg, from: emulating, to: Self.node("n2", .kvm)).first?.contains("with tcg") == true)
    }

    @Test func destinationWithoutTheDisk() {
        var blind = Self.node("n2", .kvm)
        blind.disks = []
        let reasons = Self.check(running: .kvm, from: Self.node("n1", .kvm), to: blind)
        #expect(reasons.count == 1 && reasons.allSatisfy { $0.hasPrefix("n2 cannot access shared disk d.") }, "\(reasons)")
    }

    @Test func failedKVM() {
        var failed = Self.node("n2", .kvm, receives: [])
        failed.accelerationProblem = "/dev/kvm does not exist"
        #expect(Self.check(running: .kvm, from: Self.node("n1", .kvm), to: failed) == ["n2 cannot use KVM (/dev/kvm does not exist)."])
        failed.node = NodeName(unchecked: "n1")
        #expect(Self.check(running: .kvm, from: failed, to: Self.node("n2", .kvm)).isEmpty, "such a node can still be drained")
    }
}
