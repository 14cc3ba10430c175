import ClusterAPI
import ClusterModel
import Foundation
import Lab
import LabTesting
import NodeClient
import Testing

extension MigrationTests {
    /// A machine with all that a definition offers besides the least that a guest needs.
    @Suite(.serialized)
    struct Furnished {
        @Test(
            "A machine with UEFI, two disks, two adapters and a display boots and moves, and its guest sends from its own addresses alone",
            .timeLimit(.minutes(6)))
        func moves() async throws {
            let stage = try Stage.get()
            let second = try #require(MACAddress("52:54:00:77:02:17"))
            var machine = MovingMachine(stage, number: 17, guest: .linux)
            let own = [machine.address.v4, machine.address.v6].compactMap { IPNetwork($0) }
            machine.change = { definition in
                definition.firmware = .uefi
                definition.disks.append(VMDisk(name: "data", byteCount: 32 << 20))
                definition.interfaces.append(VMInterface(name: "net1", mac: second, bridge: "br0"))
                definition.interfaces[0].addresses = own
                definition.vnc = true
            }
            try await stage.machine.quiet()
            let furnished = machine
            try await stage.lab.guest().makeImage(
                at: stage.node(Stage.n1).runtimeFolder + "/uefi.img", options: [MovingMachine.journalOption])
            try await furnished.whileThere(image: "/run/apus/uefi.img") { _ in
                let began = try await furnished.client().machine(furnished.name).machine
                #expect(began.extents.keys.sorted() == ["data", "root"] && began.firmwareVariables != nil)
                for kind in [MigrationKind.live, .quick] {
                    let source = try await furnished.settle(within: 20).node
                    try await RunWatcher.during(furnished) {
                        let traffic = try await Traffic(stage.lab, to: furnished)
                        let record = try await furnished.migrate(to: other(source), kind)
                        let seen = try await traffic.end()
                        #expect(record.outcome == .completed && record.owner == other(source), "\(record)")
                        for udp in seen.udp { #expect(udp.answered > 50 && udp.lost == 0, "\(kind): \(udp), \(record)") }
                    }
                    #expect(FileManager.default.fileExists(atPath: try furnished.folder(on: other(source)) + "/vnc.sock"))
                }
                try await sendsAsItself(furnished)
                let journal = try await furnished.journal(boots: 1)
                #expect(journal.good && journal.boots == 1, "\(journal)")
            }
        }

        /// A foreign MAC address is open to its guest when the definition says so, at once, and closed also after somebody else cleared all filters away.
        private func sendsAsItself(_ machine: MovingMachine) async throws {
            let node = try await machine.settle(within: 20).node
            func use(mac: String) async throws { try await machine.type("ip link set dev eth0 address \(mac)", on: node) }
            func filter(_ isOn: Bool) async throws {
                let basis = try await machine.client().machine(machine.name).machine.definition
                var definition = basis
                definition.interfaces[0].hasMACFilter = isOn ? true : nil
                _ = try await machine.client().changeMachine(machine.name, ChangeMachineRequest(definition: definition, basis: basis))
            }
            func isHeard(within seconds: Double) async throws -> Bool {
                try await eventually(within: seconds) { try await machine.answers() }
            }
            // The client would keep the previous MAC address in its ARP cache for up to 50 s.
            func isHeard(from mac: String) async throws -> Bool {
                try await eventually(within: 60) {
                    try await machine.lab.client.check(["ip", "neighbor", "flush", "to", machine.address.v4])
                    guard try await machine.answers() else { return false }
                    return try await machine.lab.client.exec(["ip", "neighbor", "show", "to", machine.address.v4]).output.contains(mac)
                }
            }
            let foreign = "52:54:00:99:99:99"
            try await filter(false)
            try await use(mac: foreign)
            #expect(try await isHeard(from: foreign))
            try await filter(true)
            #expect(try await !isHeard(within: 3))
            let flushed = try await machine.lab.node(node.rawValue).exec(["nft", "flush", "ruleset"])
            #expect(flushed.isSuccess)
            // Other machines of the node have tables, too, and the table of this VM's connections also names its address.
            try await expectEventually(within: 30) {
                let rules = try await machine.lab.node(node.rawValue).exec(["nft", "list", "ruleset"]).output.split(separator: "\n")
                return rules.contains { $0.contains("ether saddr !=") && $0.contains(machine.mac) }
            }
            #expect(try await !isHeard(within: 3))
            try await use(mac: machine.mac)
            #expect(try await isHeard(from: machine.mac))
        }
    }
}
