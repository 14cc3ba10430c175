import ClusterAPI
import ClusterModel
import Foundation
import Lab
import NodeClient
import Testing

@testable import ClusterTesting

/// Goal: a VM on Ceph migrates and fails over without losing an acknowledged write, and the fenced node can write again.
@Suite(.serialized, .enabled(if: geteuid() == 0, "The lab needs root."), .tags(.failureDetection))
struct CephFailoverTests {
    @Test("A VM on Ceph migrates, fails over and returns to the fenced node", .timeLimit(.minutes(10)))
    func migrationAndFailover() async throws {
        try await ClusterStage.run(nodes: 3, hasWitness: false, storage: .ceph, usesMigrationNetwork: true) { stage in
            try await stage.settle()
            try await GuestMachine.prepare(stage)
            try await stage.pauseExtraNodes()
            let vm = GuestMachine(stage, number: 1, guest: .linux)
            try await vm.create(bootsFromDisk: false)
            _ = try await vm.client(n1).startMachine(vm.name)
            try await vm.awaitRecords(beyond: 0)
            try await migrate(vm, to: n2)

            let ceph = try stage.lab.ceph()
            let blocklist = try await ceph.blocklist()
            let acknowledged = vm.lastRecord()
            #expect(try await vm.journal().last >= acknowledged)
            try await stage.powerOff([n2])
            try await vm.awaitRecords(beyond: vm.lastRecord())
            let fenced = Set(try await ceph.blocklist()).subtracting(blocklist)
            let address = try #require(try stage.node(n2).address(on: .storage))
            #expect(!fenced.isEmpty && fenced.allSatisfy { $0.hasPrefix(address + ":") }, "\(fenced)")

            try await stage.powerOn([n2])
            try await stage.settle()
            try await migrate(vm, to: n2)
            let journal = try await vm.journal()
            #expect(journal.good && journal.boots == 2, "\(journal)")
        }
    }

    /// Migrates the VM from the other node, and waits until its guest writes on `node`.
    private func migrate(_ vm: GuestMachine, to node: NodeName) async throws {
        try #require(try await vm.settle().node == other(node))
        let record = try await vm.record(of: vm.start(to: node))
        try #require(record.outcome == .completed, "\(record.message)")
        try #require(try await vm.settle().node == node)
        try await vm.awaitRecords(beyond: vm.lastRecord())
    }
}
