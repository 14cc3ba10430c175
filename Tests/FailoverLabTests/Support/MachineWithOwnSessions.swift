import ClusterModel
import Foundation
import Lab
import NodeClient
import Testing

@testable import ClusterTesting

/// A machine as versions before 0.3 started it: its QEMU has sessions of its own to the SAN, past the node's data path.
struct MachineWithOwnSessions {
    private let machine: GuestMachine
    private let node: LabNode
    /// Where its disk lies on the SAN.
    private let place: (extent: ClusterModel.Extent, lun: Int)

    /// Asks the node service, which may stand still afterwards.
    init(_ machine: GuestMachine, on name: NodeName) async throws {
        self.machine = machine
        node = try machine.stage.node(name)
        let client = try machine.client(name)
        let extent = try #require(try await client.machine(machine.name).machine.extents["root"])
        place = (extent, try #require(try await client.disks().first { $0.id == extent.disk }).lun)
    }

    /// Puts such a QEMU in the place of the one that runs, built alike but for its disk, and waits until its guest has booted. The node service must
    /// stand still meanwhile.
    func replaceQEMU() async throws {
        let process = try #require(machine.processes(on: node.name).first)
        let arguments = try #require(FileManager.default.contents(atPath: "/proc/\(process)/cmdline"))
            .split(separator: 0).map { String(decoding: $0, as: UTF8.self) }
        let folder = "/run/apus/machines/\(machine.name)"
        let (user, secret) = machine.stage.lab.sanCredentials
        try await run("printf %s \"$0\" >\(folder)/chap && chown apus-qemu \(folder)/chap", [secret])
        kill(process, SIGKILL)
        try await requireEventually(within: 20) { try machine.processes(on: node.name).isEmpty }
        try await node.giveToCommonUser(machine.name, machine.id)

        var words = ["-object", #"{"qom-type":"secret","id":"chap","file":"\#(folder)/chap"}"#]
        // It boots at once; the one that ran here may have been received.
        for (index, word) in arguments.dropFirst().enumerated() where !["-S", "-incoming", "defer"].contains(word) {
            words.append(arguments[index] == "-blockdev" ? try direct(word, user: user) : word)
        }
        // As the node service does it: detached, as the machine user, and on record.
        let start = """
            exec </dev/null >>\(folder)/qemu.log 2>&1
            echo "$$ $(cut -d' ' -f22 /proc/$$/stat)" >\(folder)/pid
            exec \(LabNode.commonUser) "$0" "$@"
            """
        let boots = try machine.bootCount(on: node.name)
        try await run("exec setsid --fork sh -c \"$0\" \"$@\"", [start, arguments[0]] + words)
        let hasBooted = try await eventually(within: 60) { try machine.bootCount(on: node.name) > boots }
        try #require(
            hasBooted, "\(String(describing: try? String(contentsOfFile: machine.folder(on: node.name) + "/qemu.log", encoding: .utf8)))")
    }

    private func run(_ script: String, _ words: [String]) async throws { try await node.check(["sh", "-euc", script] + words) }

    /// The option for a block node, with the SAN in the place of the data path.
    private func direct(_ option: String, user: String) throws -> String {
        let options = try #require(try JSONSerialization.jsonObject(with: Data(option.utf8)) as? [String: Any])
        var changed = options
        if options["driver"] as? String == "nbd" {
            changed = [
                "driver": "iscsi", "node-name": options["node-name"] ?? "", "transport": "tcp", "portal": LabNetwork.sanAddress + ":3260",
                "target": machine.stage.lab.sanTarget, "lun": place.lun, "initiator-name": "iqn.2025-01.io.apus.lab:\(node.name)",
                "user": user, "password-secret": "chap",
            ]
        } else if options["driver"] as? String == "raw" {
            changed["offset"] = place.extent.byteOffset
            changed["size"] = place.extent.byteCount
        }
        return String(decoding: try JSONSerialization.data(withJSONObject: changed), as: UTF8.self)
    }
}
