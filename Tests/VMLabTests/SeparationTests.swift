import ClusterAPI
import ClusterModel
import Foundation
import Lab
import NodeClient
import Testing

@testable import ClusterTesting

extension MachineTests {
    /// What a guest reaches that has broken out of its QEMU.
    private struct Reach: CaseIterable, CustomStringConvertible {
        var description: String
        /// For a shell; `$id`, `$folder` and `$process` are the machine's.
        var attempt: String

        private static func export(_ name: String) -> String {
            #"nbdinfo --size "nbd+unix:///$id/\#(name)?socket=/run/apus/diskd/nbd.sock""#
        }
        private static func connect(_ socket: String) -> String {
            #"perl -MIO::Socket::UNIX -e 'exit !IO::Socket::UNIX->new(shift)' "$folder/\#(socket)""#
        }
        static let allCases = [
            Reach(description: "disk", attempt: export("root")),
            Reach(description: "firmware variables", attempt: export(VirtualMachine.firmwareVariablesName)),
            Reach(description: "serial port", attempt: connect("serial.sock")),
            Reach(description: "memory", attempt: #"head -c 1 "/proc/$process/maps""#),
            Reach(description: "log", attempt: #"head -c 1 "$folder/serial.log""#),
        ]
    }

    @Test("the user of one machine opens nothing of another one on its node", .timeLimit(.minutes(3)))
    func separated() async throws {
        let machine = try await MachinesTrait.machine(on: n1)
        let node = try machine.stage.node(n1)
        let pair = [GuestMachine(machine.stage, number: 7), GuestMachine(machine.stage, number: 8)]
        for one in pair {
            let definition = VMDefinition.sample(
                one.name, id: one.id, memoryMiB: 128, firmware: .uefi, disks: [VMDisk(name: "root", byteCount: 1 << 20)])
            _ = try await one.client(n1).createMachine(CreateMachineRequest(definition: definition))
        }
        // Both at once, so that they are given their users at once.
        async let first = pair[0].client(n1).startMachine(pair[0].name)
        async let second = pair[1].client(n1).startMachine(pair[1].name)
        _ = try await (first, second)
        let processes = try pair.map { try #require(try $0.processes(on: n1).first) }
        let users = try processes.map { try FileManager.default.attributesOfItem(atPath: "/proc/\($0)")[.ownerAccountID] as? Int }
        #expect(users[0] != users[1] && users.allSatisfy { $0.map { UserIDRange.standard.contains(UInt32($0)) } == true }, "\(users)")
        for (user, owner) in [(0, 0), (0, 1), (1, 0), (1, 1)] {
            for reach in Reach.allCases {
                let number = "\(users[user] ?? 0)"
                let script = "id=$0 folder=/run/apus/machines/$1 process=$2; \(reach.attempt)"
                let result = try await node.exec(
                    ["setpriv", "--reuid", number, "--regid", number, "--clear-groups", "sh", "-c", script]
                        + [pair[owner].id.uuidString.lowercased(), "\(pair[owner].name)", "\(processes[owner])"])
                #expect(result.isSuccess == (user == owner), "\(reach) of \(pair[owner].name) by \(pair[user].name): \(result)")
            }
        }
        for one in pair { try await one.delete() }
    }
}
