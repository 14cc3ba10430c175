import ClusterAPI
import ClusterModel
import Foundation
import Lab
import NodeClient

extension Bench {
    /// Thin disks with 1 GiB of 20 in use: what it takes to make an empty one and to copy one, and what their map costs.
    func thinDisk(_ benchmark: Benchmark) async throws -> [Row] {
        let node = try apus.lab.node("n1")
        let client = try apus.client("n1").waiting(.seconds(300))
        let image = "/var/lib/apus/thin-bench.img"
        // Nothing of it can be left out.
        try await node.member.check(["dd", "if=/dev/urandom", "of=\(image)", "bs=1M", "count=1024"], seconds: 120)
        defer { try? FileManager.default.removeItem(atPath: node.stateFolder + "/thin-bench.img") }
        var made: [VMDefinition] = []
        func make(_ name: String, gibibytes: UInt64, isThin: Bool, from image: String?) async throws -> VirtualMachine {
            var definition = try apus.definition(name, GuestShape(memoryMiB: 512, dirty: nil))
            definition.interfaces = []
            definition.disks = [VMDisk(name: "root", byteCount: gibibytes << 30, isThin: isThin ? true : nil)]
            made.append(definition)
            return try await client.createMachine(CreateMachineRequest(definition: definition, image: image)).machine
        }
        func removeLast(_ count: Int) async throws {
            for definition in made.suffix(count) {
                try await client.deleteMachine(definition.name)
                try await client.call(Endpoints.discardMachine, definition.id)
            }
            made.removeLast(count)
        }
        return try await withCleanup {
            let thin = try await make("thin", gibibytes: 20, isThin: true, from: image)
            let thick = try await make("thick", gibibytes: 1, isThin: false, from: image)
            let target = try await make("target", gibibytes: 1, isThin: false, from: nil)
            let urls = try [thin, thick, target].map { try export($0, on: node) }

            var (creations, clones, copies): ([Double], [Double], [Double]) = ([], [], [])
            for _ in 0..<runs {
                creations.append(try await timed { _ = try await make("empty", gibibytes: 20, isThin: true, from: nil) })
                try await removeLast(1)
                var copy = thin.definition
                (copy.name, copy.id) = (try VMName("copy"), UUID())
                made.append(copy)
                let request = CreateMachineRequest(definition: copy, copyOf: thin.name)
                clones.append(try await timed { _ = try await client.createMachine(request) })
                try await removeLast(1)
                let words = ["qemu-img", "convert", "-n", "-W", "-m", "8", "-f", "raw", "-O", "raw", urls[1], urls[2]]
                copies.append(try await timed { try await node.member.check(words, seconds: 120) })
            }
            progress("\(benchmark.rawValue): made in \(creations.map(shortNumber)) s, cloned in \(clones.map(shortNumber)) s")
            var rows = [
                try Row("thin-disk-create", unit: "s", ours: creations),
                try Row(
                    "thin-disk-clone-1G", unit: "s", ours: clones, peer: "qemu-img, 1 GiB of a thick disk", peers: copies,
                    goal: .ratioAtMost(1.2)),
            ]
            for (name, isWrite) in [("read", false), ("write", true)] {
                var (ours, peer): ([Double], [Double]) = ([], [])
                for _ in 0..<runs {
                    ours.append(try await seconds(urls[0], isWrite, 32, node, format: "qcow2"))
                    peer.append(try await seconds(urls[1], isWrite, 32, node))
                }
                // 0.85 of the requests a second.
                rows.append(
                    try Row("thin-disk-\(name)-32", unit: "s", ours: ours, peer: "a thick disk", peers: peer, goal: .ratioAtMost(1.18)))
            }
            return rows
        } cleanup: {
            try await removeLast(made.count)
        }
    }
}
