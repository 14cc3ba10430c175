import ClusterModel
import MigrationRules
import TestSupport
import Testing

@Suite("Migration of VMs with host devices")
struct PassthroughPreflightTests {
    private static let key = DeviceMappingName(unchecked: "key")
    private var definition = VMDefinition.sample("web", memoryMiB: 512)
    private var destination = NodeFacts.sample("n2", totalMiB: 8_000, freeMiB: 4_000, disks: [DiskID("d")])

    init() { definition.usbDevices = [Self.key] }

    @Test("A free device on the destination does not allow a migration", arguments: [MigrationKind.live, .quick])
    mutating func refused(kind: MigrationKind) {
        destination.freeDevices = [Self.key: 1]
        let source = NodeFacts.sample("n1", totalMiB: 8_000, freeMiB: 0, disks: [DiskID("d")])
        let facts = PreflightFacts(
            machine: VirtualMachine.sample(definition), state: .running, owner: source.node, source: source, destination: destination,
            isOnDestination: false, isMigrating: false)
        let reasons = refusals(of: MigrationOrder(vm: definition.name, destination: destination.node, kind: kind), given: facts)
        #expect(reasons == [VMDefinition.migrationRefusal(ofPassthroughVM: definition.name)])
    }

    @Test("A restart at another site needs a free device")
    mutating func restart() {
        #expect(
            refusals(toRun: definition, as: nil, on: destination, named: "b/n2").first?.contains("no free device of mapping key") == true)
        destination.freeDevices = [Self.key: 1]
        #expect(refusals(toRun: definition, as: nil, on: destination, named: "b/n2") == [])
    }
}
