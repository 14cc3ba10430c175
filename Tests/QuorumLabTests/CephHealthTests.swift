import ClusterAPI
import ClusterModel
import Foundation
import Lab
import NodeClient
import Testing
import Validation

@testable import ClusterTesting

/// Goal: Apus reports the faults of a real Ceph cluster, waits for it during an update, and reboots no guest because of it.
@Suite(.serialized, .enabled(if: geteuid() == 0, "The lab needs root."), .tags(.failureDetection))
struct CephHealthTests {
    @Test("Validation finds provoked faults, and an update waits for Ceph", .timeLimit(.minutes(10)))
    func validationAndUpdate() async throws {
        try await withCluster { stage, ceph in
            try await stage.lab.makeVolume()
            try await awaitProblem(nil, stage)
            // The lab's pool has one replica.
            let healthy: [String: Verdict] = [
                "storage/ceph-access": .pass, "storage/ceph-pool": .warning, "storage/ceph-timeouts": .pass, "storage/ceph-fencing": .pass,
                "storage/all-disks": .pass, "storage/shared-disks": .notApplicable, "storage/space": .pass, "cluster/volumes": .pass,
            ]
            try await validate(stage, expecting: healthy)
            #expect(try await !ceph.rbd(["ls", ceph.pool]).contains("validation"))

            let caps = ["auth", "caps", "client.\(ceph.user)", "osd", "profile rbd pool=\(ceph.pool)", "mon"]
            try await ceph.admin(caps + ["allow r"])
            try await ceph.admin(["config", "set", "osd", "osd_heartbeat_grace", "20"])
            try await validate(
                stage, expecting: ["storage/ceph-access": .failure, "storage/ceph-fencing": .failure, "storage/ceph-timeouts": .warning])
            try await awaitProblem("blocklist permission", stage)
            try await ceph.admin(caps + ["profile rbd"])
            #expect(try await eventually(within: 90, every: 2_000) { try await !ceph.rbd(["ls", ceph.pool]).contains("validation") })

            try await update(stage, ceph)
        }
    }

    @Test("A full pool and a stall are reported, and reboot no guest", .timeLimit(.minutes(10)))
    func fullPoolAndStall() async throws {
        try await withCluster { stage, ceph in
            try await GuestMachine.prepare(stage)
            let vm = GuestMachine(stage, number: 1)
            try await vm.create(bootsFromDisk: false)
            _ = try await vm.client(n1).startMachine(vm.name)
            try await vm.awaitRecords(beyond: 0)
            let processes = try vm.processes(on: n1)

            let quota = ["osd", "pool", "set-quota", ceph.pool, "max_bytes"]
            try await ceph.admin(quota + ["4096"])
            try await awaitProblem("is full", stage)
            try await validate(stage, expecting: ["storage/ceph-pool": .failure])
            try await awaitEvent("Ceph pool \(ceph.pool) is full.", stage)
            try await ceph.admin(quota + ["0"])
            try await awaitProblem(nil, stage)
            try await vm.awaitRecords(beyond: vm.lastRecord())

            do {
                ceph.freeze()
                defer { ceph.thaw() }
                try await awaitProblem("is unreachable", stage)
                #expect(await stage.status(n1)?.protection?.machines.first?.failover.state != .protected)
            }
            try await awaitProblem(nil, stage)
            try await vm.awaitRecords(beyond: vm.lastRecord())
            let journal = try await vm.journal()
            #expect(journal.good && journal.boots == 1, "\(journal)")
            #expect(try vm.processes(on: n1) == processes)
        }
    }

    private func update(_ stage: ClusterStage, _ ceph: LabCeph) async throws {
        let (client, node) = (try stage.client(of: n1), try stage.node(ClusterStage.n2))
        try await ReleaseUpdateTests().play(on: node)
        try Data("1".utf8).write(to: URL(filePath: node.runtimeFolder + "/needed"))
        for flag in ["noout", "noup"] { try await ceph.admin(["osd", "set", flag]) }
        try await ceph.admin(["osd", "down", "0"])
        try await awaitProblem("inactive", stage)
        _ = try await client.call(Endpoints.updateCluster, body: UpdateClusterRequest(packages: nil, release: "trixie", nodes: [node.name]))
        try await awaitEvent("is waiting for Ceph. osd.0 is down.", stage)
        #expect(
            try await eventually(within: 60, every: 500) { try await client.call(Endpoints.updateStatus).cephProblem == "osd.0 is down." })
        #expect(await stage.status(n1, within: .seconds(30))?.nodes.allSatisfy { $0.state == .up } == true)
        try await ceph.admin(["osd", "unset", "noup"])
        try await awaitEvent("Installing Debian 13 on n2.", stage)
    }

    private func withCluster(_ body: (ClusterStage, LabCeph) async throws -> Void) async throws {
        try await ClusterStage.run(nodes: 3, hasWitness: false, storage: .ceph, ceph: CephOptions(hasManager: true)) { stage in
            try await stage.settle()
            try await body(stage, try stage.lab.ceph())
        }
    }

    private func validate(_ stage: ClusterStage, expecting verdicts: [String: Verdict]) async throws {
        let client = try stage.client(of: n1).waiting(.seconds(240))
        var status = try await client.call(Endpoints.startValidation, body: StartValidationRequest(tests: Array(verdicts.keys)))
        while !status.isEnded { for try await next in try await client.follow(Endpoints.followValidation, status.id) { status = next } }
        let results = try await client.call(Endpoints.validationReport, status.id).results
        #expect(results.count == verdicts.count)
        for result in results { #expect(result.verdict == verdicts[result.id.description], "\(result.id): \(result.findings)") }
    }

    /// Waits for a problem of the pool. With nil, it waits until only the replica count is reported.
    private func awaitProblem(_ text: String?, _ stage: ClusterStage) async throws {
        var messages: [String] = []
        try await requireEventually(within: 120, every: 500, "Expected \(text ?? "a healthy pool"): \(messages)") {
            messages = await stage.status(n1)?.protection?.problems.filter { $0.volumes == ["csv1"] }.map(\.message) ?? []
            return messages.contains { $0.contains(text ?? "min_size") } && (text != nil || messages.count == 1)
        }
    }

    private func awaitEvent(_ text: String, _ stage: ClusterStage) async throws {
        var messages: [String] = []
        try await requireEventually(within: 180, every: 500, "Expected \(text): \(messages.suffix(10))") {
            messages = try await stage.client(of: n1).events(after: 0).map(\.sentence)
            return messages.contains { $0.contains(text) }
        }
    }
}
