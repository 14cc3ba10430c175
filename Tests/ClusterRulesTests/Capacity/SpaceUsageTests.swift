import ClusterModel
import ClusterRules
import Testing

@Suite("Provisioned and allocated space")
struct SpaceUsageTests {
    @Test("A thin disk is provisioned with its size, and a thick disk with its allocation")
    func volume() throws {
        var state = try StateFixture.cluster(nodes: 2)
        var (thin, thick) = (StateFixture.machine("thin", number: 1), StateFixture.machine("thick", number: 2))
        (thin.definition.disks[0].isThin, thin.definition.disks[0].byteCount) = (true, 64 << 30)
        thick.moreExtents = ["root": [Extent(disk: StateFixture.dataDisk, byteOffset: 3 << 30, byteCount: 1 << 30)]]
        try run([thin, thick].map { .addMachine(machine: $0, owner: StateFixture.id(1), epoch: 1) }, &state)
        let disk = state.annotatedWithUsage(
            SharedDiskStatus(
                id: StateFixture.dataDisk, lun: 1, vendor: "", product: "", serial: "", byteCount: 4 << 30, blockByteCount: 512,
                content: .clusterSharedVolume(id: StateFixture.uuid(2), label: "data"), freeByteCount: 1 << 30,
                extents: thin.namedExtents + thick.namedExtents))
        #expect(disk.allocatedByteCount == 3 << 30 && disk.provisionedByteCount == 66 << 30)
        #expect(disk.machines?.map { [$0.provisionedByteCount >> 30, $0.allocatedByteCount >> 30] } == [[2, 2], [64, 1]])
        #expect(thin.space(on: StateFixture.witnessDisk) == SpaceUsage())
    }
}
