import ClusterModel
import Executors
import Foundation
import Lab
import LabTesting
import Testing

/// Runs `CephProbe`, which contains the steps and assertions, and delays the OSD maps when it requests that.
@Suite(.enabled(if: geteuid() == 0, "The lab needs root."))
struct CephFencingTests {
    @Test("A fence holds with delayed OSD maps and an interrupted leader, and fails without its barrier", .timeLimit(.minutes(5)))
    func delayedMaps() async throws {
        let probe = buildDirectory + "/CephProbe"
        try await withLab(try LabDescription(prefix: "lcf", nodeCount: 1, storage: .ceph)) { lab in
            let ceph = try lab.ceph()
            let node = try lab.node("n1")
            let directory = (ceph.configFile as NSString).deletingLastPathComponent
            try JSONEncoder().encode(ceph.image("fencing")).write(to: URL(filePath: directory + "/image.json"))
            try await withThrowingTaskGroup(of: Void.self) { group in
                group.addTask { try await serveRequests(in: directory, ceph) }
                group.addTask {
                    let result = try await node.exec([probe, directory], seconds: 240)
                    #expect(result.isSuccess && result.output.contains("passed"), "\(result)")
                }
                try await group.next()
                group.cancelAll()
            }
        }
    }

    private func serveRequests(in directory: String, _ ceph: LabCeph) async throws {
        for await _ in ticks(every: .milliseconds(20), startsNow: true) {
            for request in ["hold", "release"] where FileManager.default.fileExists(atPath: directory + "/" + request) {
                if request == "hold" { try await ceph.holdMaps() } else { try await ceph.releaseMaps() }
                try FileManager.default.removeItem(atPath: directory + "/" + request)
            }
        }
    }
}
