import ClusterModel
import Foundation
import MigrationRules
import TestSupport
import Testing

/// Goal: the accelerator of the running VM decides where it can migrate, not the one that its node uses for new VMs.
@Suite("Accelerators in the pre-flight check")
struct AcceleratorPreflightTests {
    private static func node(_ name: String, _ acceleration: Acceleration, receives: [Acceleration]? = nil) -> NodeFacts {
        var facts = NodeFacts.sample(name, acceleration: acceleration, totalMiB: 8_000, freeMiB: 8_000, disks: [DiskID("d")])
        facts.accelerations = receives ?? [acceleration]
        return facts
    }

    private static func check(
        running: Acceleration, from source: NodeFacts, to destination: NodeFacts, isEnlarged: Bool = false
    ) -> [String] {
        let definition = VMDefinition.sample("web", memoryMiB: 512)
        let machine = VirtualMachine.sample(definition)
        return refusals(
            of: MigrationOrder(vm: machine.name, destination: destination.node, kind: .live),
            given: PreflightFacts(
                machine: machine, state: .running, owner: source.node, source: source, destination: destination, isOnDestination: false,
                isMigrating: false, acceleration: running, hasEnlargedQueues: isEnlarged))
    }

    @Test func followsTheVM() {
        let (emulating, current) = (Self.node("n1", .tcg), Self.node("n2", .kvm, receives: [.kvm, .tcg]))
        #expect(Self.check(running: .kvm, from: emulating, to: current).isEmpty)
        #expect(Self.check(running: .tcg, from: emulating, to: current).isEmpty)
        #expect(Self.check(running: .kvm, from: emulating, to: Self.node("n2", .tcg, receives: [.tcg])).first?.contains("with kvm") == true)
    }

    @Test("A node without a working firewall refuses only filtered VMs")
    func firewall() {
        var (node, vm) = (Self.node("n2", .kvm), VMDefinition.sample("web", memoryMiB: 512))
        (node.bridges, node.condition) = (["br0"], NodeCondition())
        node.condition?.facilityFaults = ["firewall": NodeFault(.blocking, "cannot run nft", remedy: "Install it.")]
        vm.interfaces = [VMInterface(name: "lan", mac: .derived(machine: vm.id, adapter: "lan"), bridge: "br0")]
        vm.tags = [MachineTag(unchecked: "dmz")]
        let set = FirewallRuleSet(name: RuleSetName(unchecked: "public"), tags: vm.tags ?? [])
        #expect(refusals(toRun: vm, as: nil, on: node, named: "n2").isEmpty)
        #expect(refusals(toRun: vm, as: nil, on: node, named: "n2", ruleSets: [set.name: set]) == ["n2 cannot run nft. Install it."])
    }

    @Test func destinationWithoutTheDisk() {
        var blind = Self.node("n2", .kvm)
        blind.disks = []
        let reasons = Self.check(running: .kvm, from: Self.node("n1", .kvm), to: blind)
        #expect(reasons.count == 1 && reasons.allSatisfy { $0.hasPrefix("n2 cannot access shared disk d.") }, "\(reasons)")
    }

    @Test("A read-only volume prevents a migration only if the VM would lose its write access")
    func readOnlyVolume() {
        func node(_ name: String, _ severity: NodeFault.Severity?, disk: String = "d") -> NodeFacts {
            var facts = Self.node(name, .kvm)
            var volume = VolumeCondition(disk: DiskID(disk), label: "data", access: .registered)
            volume.writeFault = severity.map { NodeFault($0, "cannot write to the volume data", remedy: "Map it read-write.") }
            facts.condition = NodeCondition()
            facts.condition?.volumes = [volume]
            return facts
        }
        let readOnly = node("n2", .blocking)
        // The first source reports no condition.
        for source in [Self.node("n1", .kvm), node("n1", nil), node("n1", .degraded), node("n1", .blocking, disk: "other")] {
            #expect(Self.check(running: .kvm, from: source, to: readOnly) == ["n2 cannot write to the volume data. Map it read-write."])
        }
        #expect(Self.check(running: .kvm, from: node("n1", .blocking), to: readOnly).isEmpty)
        for destination in [node("n2", nil), node("n2", .unknown), node("n2", .degraded), node("n2", .blocking, disk: "other")] {
            #expect(Self.check(running: .kvm, from: node("n1", nil), to: destination).isEmpty)
        }
    }

    @Test(
        "The queues of the running VM decide whether it can migrate to a QEMU version",
        arguments: [("7.2.22", false), ("10.0.13", false), ("11.0.4", false), ("", false), ("11.1.0", true), ("12.0.0", true)])
    func enlargedQueues(version: String, rejects: Bool) {
        var (source, destination) = (Self.node("n1", .kvm), Self.node("n2", .kvm))
        (source.qemuVersion, destination.qemuVersion) = ("10.0.13", version)
        #expect(Self.check(running: .kvm, from: source, to: destination).isEmpty)
        let reasons = Self.check(running: .kvm, from: source, to: destination, isEnlarged: true)
        #expect(reasons.map { $0.contains("Stop the VM and start it on n2") } == (rejects ? [true] : []))

        var image = MemoryImage(
            extent: "memory.1", byteCount: 1, checksum: "", savedAt: WallTime(milliseconds: 0), hardware: [:], layout: 1,
            acceleration: .kvm, cpuVendor: nil)
        #expect(image.obstacle(on: destination) == nil)
        image.hasEnlargedQueues = true
        #expect((image.obstacle(on: destination) != nil) == rejects)
    }

    @Test func failedKVM() {
        var failed = Self.node("n2", .kvm, receives: [])
        failed.accelerationProblem = "/dev/kvm does not exist"
        #expect(Self.check(running: .kvm, from: Self.node("n1", .kvm), to: failed) == ["n2 cannot use KVM (/dev/kvm does not exist)."])
        failed.node = NodeName(unchecked: "n1")
        #expect(Self.check(running: .kvm, from: failed, to: Self.node("n2", .kvm)).isEmpty, "such a node can still be drained")
    }
}
