import ClusterAPI
import ClusterModel
import ClusterStore
import Foundation
import Lab
import LabTesting
import NodeClient
import Testing

extension ConsoleStage {
    /// Writes machines into the log of a cluster of `n6` alone, where they are in nobody's way. To create each would take minutes.
    func enterMachines(_ count: Int) async throws {
        let (node, client) = (try node("n6"), try client("n6"))
        let disk = try await lab.diskID(lun: 5)
        try await lab.formCluster(of: [node], witness: WitnessChoice.none)
        try await client.call(Endpoints.initializeDisk, body: InitializeDiskRequest(disk: disk, label: "entries"))
        let cluster = try #require(try await client.membership().clusterID)
        let founder = try #require(NodeID(rawValue: 1))
        try await node.powerOff()
        let store = try await ConfigurationStore.open(folder: node.stateFolder + "/cluster/store", cluster: cluster, node: founder)
        let machines = (1...count).map { Self.machine($0, on: disk) }
        try await store.make([.append(try Self.entries(of: machines, owner: founder, after: try await store.position))])
        try await store.close()
        try await node.powerOn()
        try await requireEventually(within: 60, "The machines of the log are not there.") { (try? await client.machines().count) == count }
    }

    private static func entries(of machines: [VirtualMachine], owner: NodeID, after last: ReplicaPosition) throws -> [LogEntry] {
        let (time, incarnation) = (WallTime(Date()), UInt64.random(in: 1...UInt64.max))
        var (index, chain) = (last.lastIndex, last.chain)
        return try machines.map { machine in
            index += 1
            let command = ClusterCommand.addMachine(machine: machine, owner: owner, epoch: 1)
            let entry = LogEntry.chained(
                after: chain, index: index, epoch: last.adopted,
                request: RequestID(node: owner, incarnation: incarnation, number: index),
                payload: try ClusterCoding.bytes(of: CommandProposal(time: time, requestedBy: nil, command: command)))
            chain = entry.chain
            return entry
        }
    }

    private static func machine(_ number: Int, on disk: DiskID) -> VirtualMachine {
        let definition = VMDefinition.sample("m\(number)", memoryMiB: 1_024)
        return VirtualMachine.sample(definition, on: disk, slot: number)
    }
}
