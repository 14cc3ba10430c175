import ClusterAPI
import ClusterModel
import DataPath
import Foundation
import Lab
import NodeClient

extension Bench {
    /// Reads and writes of 4 KiB by way of `apus-diskd`, against QEMU's own iSCSI client at the same target, with `qemu-img bench`.
    func diskPath(_ benchmark: Benchmark) async throws -> [Row] {
        let client = try apus.client("n1")
        let definition = try apus.definition("path", GuestShape(memoryMiB: 512, dirty: nil), mac: "52:54:00:77:03:01")
        let created = try await client.createMachine(CreateMachineRequest(definition: definition))
        return try await withCleanup {
            try await diskPath(benchmark, created.machine)
        } cleanup: {
            try await client.call(Endpoints.purgeMachine, definition.name)
        }
    }

    /// Gives the programs of a node access to the disk of a stopped VM, as the node service does for its QEMU.
    ///
    /// - Returns: The URL of the disk for `qemu-img`.
    func export(_ machine: VirtualMachine, on node: LabNode) throws -> String {
        try JSONEncoder().encode(machine.extents.mapValues { DataPathExport([$0]) }).write(to: exportFile(of: machine, on: node))
        let socket = dataPath(of: machine, in: "/run/apus").machineSocket
        return "nbd+unix:///\(machine.definition.id.uuidString.lowercased())/root?socket=\(socket)"
    }

    private func dataPath(of machine: VirtualMachine, in runtime: String) -> DataPathFolder {
        apus.lab.description.storage == .iscsi
            ? DataPathFolder(runtime: runtime) : DataPathFolder(runtime: runtime, backend: machine.ownershipSlot.disk)
    }

    func exportFile(of machine: VirtualMachine, on node: LabNode) -> URL {
        URL(filePath: dataPath(of: machine, in: node.runtimeFolder).path + "/exports/\(machine.definition.id.uuidString.lowercased()).json")
    }

    private func diskPath(_ benchmark: Benchmark, _ machine: VirtualMachine) async throws -> [Row] {
        let node = try apus.lab.node("n1")
        let ours = try export(machine, on: node)
        defer { try? FileManager.default.removeItem(at: exportFile(of: machine, on: node)) }
        // A disk that is not reserved, at the same target.
        let (user, secret) = apus.lab.sanCredentials
        // The name that qemu-img logs in with, and cannot be told another.
        let bind = "tgtadm --lld iscsi --mode target --op bind --tid 1 -Q iqn.2008-11.org.linux-kvm"
        try await apus.lab.san.check(bind.split(separator: " ").map(String.init))
        let theirs = "iscsi://\(user)%\(secret)@\(LabNetwork.sanAddress):3260/\(apus.lab.sanTarget)/3"
        var rows: [Row] = []
        for (name, isWrite, depth) in [("read", false, 1), ("write", true, 1), ("read", false, 16), ("write", true, 16)] {
            var (mine, peer): ([Double], [Double]) = ([], [])
            for _ in 0..<runs {
                mine.append(try await seconds(ours, isWrite, depth, node))
                peer.append(try await seconds(theirs, isWrite, depth, node))
            }
            progress("\(benchmark.rawValue) \(name) at depth \(depth): \(mine.map(shortNumber)) s; libiscsi \(peer.map(shortNumber)) s")
            rows.append(
                try Row(
                    "\(benchmark.rawValue)-\(name)-\(depth)", unit: "s", ours: mine, peer: "QEMU's libiscsi", peers: peer,
                    goal: .ratioAtMost(1.5)))
        }
        return rows
    }

    /// The requests of one run of `qemu-img bench`. The disk of the VM is larger than they reach.
    static let requestCount = 10_000

    func seconds(_ image: String, _ isWrite: Bool, _ depth: Int, _ node: LabNode, format: String = "raw") async throws -> Double {
        let words = ["qemu-img", "bench", "-f", format, "-t", "none", "-s", "4096", "-c", "\(Self.requestCount)", "-d", String(depth)]
        let output = try await node.member.check(words + (isWrite ? ["-w", image] : [image]), seconds: 120)
        // "Run completed in 1.234 seconds."
        guard let number = output.split(separator: " ").compactMap({ Double($0) }).last else {
            throw BenchError("qemu-img bench printed no duration: \(output.suffix(300))")
        }
        return number
    }
}
