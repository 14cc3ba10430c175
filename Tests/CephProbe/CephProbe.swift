import Ceph
import ClusterModel
import EmulatedDisks
import Executors
import Foundation
import ReservationRules
import SCSI

/// Tests the RBD backend from a network namespace that can reach Ceph.
///
/// Its argument is a directory with the file `image.json`. To delay or resume the OSD maps, it creates the file `hold` or `release`
/// there, and waits until the test deletes that file.
@main
struct CephProbe {
    let directory: String
    let image: RBDImage
    let id: DiskID
    let client: CephClient

    static func main() async {
        do {
            let directory = CommandLine.arguments[1]
            let image = try JSONDecoder().decode(RBDImage.self, from: Data(contentsOf: URL(filePath: directory + "/image.json")))
            let client = try await CephClient.connect(to: image, within: .seconds(60))
            let id = try await client.createImage(byteCount: 64 << 20).id
            try await CephProbe(directory: directory, image: image, id: id, client: client).run()
            report("passed")
            _exit(0)
        } catch {
            report("failed: \(error)")
            _exit(1)
        }
    }

    private static func report(_ line: String) { FileHandle.standardOutput.write(Data((line + "\n").utf8)) }

    private func run() async throws {
        let holder = try await session()
        try await testFirstReservation(holder)
        try await testFencedNode(holder)
        for count in 0...FenceStep.allCases.count {
            let steps = Array(FenceStep.allCases.prefix(count))
            try expect(await isCorrupted(leaderSteps: steps, successor: holder), false, "corruption after the steps \(steps)")
            Self.report("no corruption if the leader stops after \(steps)")
        }
        try expect(await isCorrupted(leaderSteps: [.blocklist, .retire], successor: holder), true, "corruption without the barrier")
        Self.report("corruption without the barrier")
    }

    private func session(steps: [FenceStep] = FenceStep.allCases, isRegistered: Bool = true) async throws -> ProbeSession {
        let session = ProbeSession(backend: try RBDBackend(image: image, id: id, fenceSteps: steps))
        if isRegistered { try await session.register() }
        return session
    }

    private func testFirstReservation(_ holder: ProbeSession) async throws {
        let other = try await session(isRegistered: false)
        try expect(await other.write(1), [.success], "unregistered write before the reservation")
        try expect(await holder.run(.reserve(.reserve(key: holder.key, .writeExclusiveRegistrantsOnly))), .success, "reserve")
        try expect(await other.write(2), [.reservationConflict], "unregistered write after the reservation")
        try expect(await other.read(), [1], "unregistered read")
        try expect(await holder.run(.zero(offset: 0, byteCount: 512, mayDeallocate: true)), .success, "zero one block")
        try expect(await other.read(), [0, 1], "content after zeroing")
        try await client.growImage(to: 4 << 40)
        try expect(await holder.run(.refreshSize), .size(4 << 40), "size after growth")
    }

    private func testFencedNode(_ holder: ProbeSession) async throws {
        let victim = try await session()
        try expect(await holder.preempt(victim), .success, "preempt")
        try expect(await victim.preempt(holder), .reservationConflict, "preempt by a fenced node")
        try expect(await victim.run(.barrier), .success, "reset by a fenced node")
        try expect(await victim.isRegistered(), false, "registration of a fenced node")
        try expect(await victim.write(3), [.reservationConflict], "write by a fenced node")
        try expect(await holder.write(4), [.success], "write by the holder")
        try await victim.register()
        try expect(await victim.write(5), [.success], "write after a new registration")

        let entries = try JSONDecoder().decode(OSDMap.self, from: await client.monitorCommand("osd dump")).blocklist
        let limit = Date(timeIntervalSinceNow: 9 * 365 * 86_400).ISO8601Format()
        try expect(!entries.isEmpty && entries.values.allSatisfy { $0 > limit }, true, "expiry after nine years in \(entries)")
    }

    private struct OSDMap: Decodable { var blocklist: [String: String] }

    /// Fences a node while the OSD maps are delayed, and returns whether it can overwrite the data of its successor.
    private func isCorrupted(leaderSteps steps: [FenceStep], successor: ProbeSession) async throws -> Bool {
        let victim = try await session()
        let leader = try await session(steps: steps)
        let nextLeader = try await session()
        try expect(await victim.write(6), [.success], "write before the fence")
        try await request("hold")
        // A correct fence waits for the maps. The control, which retires the victim without a barrier, does not.
        let isControl = steps.contains(.retire) && !steps.contains(.barrier)
        async let release: Void = isControl ? () : request("release", after: .seconds(2))
        try expect(await leader.preempt(victim), .success, "preempt")
        // After the barrier the victim must be fenced without further requests, which could hide a faulty barrier.
        if !steps.contains(.barrier) { try expect(await nextLeader.run(.barrier), .success, "reset by the next leader") }
        try expect(await successor.write(7), [.success], "write by the successor")
        let lateWrites = await victim.write(8)
        let content = try await successor.read()
        try await release
        if isControl { try await request("release") }
        try expect(await nextLeader.run(.barrier), .success, "final reset")
        try expect(lateWrites == [.reservationConflict], content == [7], "late writes \(lateWrites) with content \(content)")
        return content != [7]
    }

    private func request(_ name: String, after delay: Duration = .zero) async throws {
        try await Task.sleep(for: delay)
        let path = directory + "/" + name
        try Data().write(to: URL(filePath: path))
        let timeout = ProbeFailure(description: "the test did not handle the request \(name)")
        try await poll(within: .seconds(60), every: .milliseconds(10), else: timeout) { !FileManager.default.fileExists(atPath: path) }
    }
}
