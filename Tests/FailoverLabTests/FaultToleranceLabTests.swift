import ClusterAPI
import ClusterModel
import Foundation
import Lab
import NodeClient
import Testing

@testable import ClusterTesting

/// A fault-tolerant guest keeps its TCP connection, its boot ID and its disk journal through each fault.
@Suite(.serialized, .enabled(if: geteuid() == 0, "The lab needs root."), .tags(.failureDetection))
struct FaultToleranceLabTests {
    /// A Linux guest with a standby, and a client that keeps one connection to it.
    private struct Scene {
        static let address = "10.77.0.2"

        let vm: GuestMachine
        /// The client appends a line for each response.
        let trace: String
        var stage: ClusterStage { vm.stage }

        /// - Parameter isEncryptedUEFI: Whether the guest boots through UEFI from an encrypted disk, instead of from a kernel file.
        static func run(isEncryptedUEFI: Bool = false, _ story: (Scene) async throws -> Void) async throws {
            let installQEMU: (Lab) async throws -> Void = { lab in
                let system = try await lab.tools.system(of: LabTools.faultToleranceRelease)
                for node in lab.nodes {
                    try await node.powerOff()
                    try node.install(system: system)
                    try await node.powerOn()
                    try await node.waitForService(seconds: 90)
                }
            }
            try await ClusterStage.run(nodes: 2, hasWitness: true, prepare: installQEMU) { stage in
                try await stage.settle()
                try await GuestMachine.prepare(stage)
                var vm = GuestMachine(stage, number: 2, guest: .linux)
                vm.change = { definition in
                    definition.isFaultTolerant = true
                    if isEncryptedUEFI { (definition.firmware, definition.isEncrypted) = (.uefi, true) }
                }
                if isEncryptedUEFI { try await stage.shell.run("apus encryption key create --output recovery.key") }
                try await vm.create(bootsFromDisk: isEncryptedUEFI)
                _ = try await vm.client(n1).startMachine(vm.name)
                let scene = Scene(vm: vm, trace: "/var/tmp/apus-trace-\(UUID())")
                defer { unlink(scene.trace) }
                try await vm.waitUntil(within: 180, every: 500) { try await stage.lab.guestResponds(at: address) }
                try await story(scene)
            }
        }

        /// Runs the faults, and expects that the guest and its client have noticed none of them.
        func survives(_ faults: () async throws -> Void) async throws {
            let bootID = try await self.bootID()
            let command = [stage.lab.tools.client, "echo", Self.address, "--interval-ms", "20", "--trace", trace]
            // The trace of an earlier client would count until this one has truncated it.
            unlink(trace)
            let client = try stage.lab.client.start(command, seconds: 1_200)
            defer { client.terminate() }
            try await awaitResponses()
            try await faults()
            try await vm.makeWhole()
            #expect(try await self.bootID() == bootID)
            try await awaitResponses()
            client.terminate()
            let result = try await client.result()
            let echo = try JSONDecoder().decode(Echo.self, from: Data(result.output.utf8))
            #expect(echo.errors == 0, "The connection broke: \(echo.lastError ?? "")")
        }

        private struct Echo: Decodable {
            var errors: Int
            var lastError: String?
        }

        private func bootID() async throws -> String {
            let id = try await vm.run("cat /proc/sys/kernel/random/boot_id", on: awaitStandby().owner)
            try #require(UUID(uuidString: id) != nil, "\(id)")
            return id
        }

        /// Waits for responses that the guest has sent after this call. The client writes its trace five times a second.
        func awaitResponses() async throws {
            func size() -> Int { FileManager.default.contents(atPath: trace)?.count ?? 0 }
            for _ in 1...3 {
                let before = size()
                try await vm.waitUntil(within: 120, "The client gets no response.") { size() > before }
            }
        }

        /// Waits until a node reports a synchronized standby that is not the given process.
        @discardableResult
        func awaitStandby(replacing old: Int32? = nil) async throws -> (owner: NodeName, standby: NodeName, process: Int32) {
            let found = try await waitForValue(within: 180, every: 200) { () -> (owner: NodeName, standby: NodeName, process: Int32)? in
                for node in ClusterStage.nodes {
                    guard let status = await vm.status(on: node), status.owner == node, status.faultTolerance?.state == .synchronized,
                        let process = try vm.processes(on: other(node)).first, process != old
                    else { continue }
                    return (node, other(node), process)
                }
                return nil
            }
            guard let found else { throw MissedDeadline("The VM gets no standby. \(await vm.story())") }
            return found
        }

        /// Expects that the guest continues in the process of its standby after a fault of the owner.
        func takesOver(after fault: (LabNode) async throws -> Void) async throws {
            let (owner, standby, process) = try await awaitStandby()
            let before = try await stage.lastEvent(at: standby)
            try await fault(stage.node(owner))
            _ = try await stage.event(at: standby, after: before, "the takeover") {
                $0.sentence.contains("continued from its last checkpoint")
            }
            #expect(await vm.status(on: standby)?.processID == process)
            try await awaitResponses()
            try await vm.makeWhole()
        }

        /// Expects that the guest continues in its own process after a fault, and gets a new standby after the repair.
        func continuesAlone(after fault: (_ owner: LabNode, _ standby: LabNode) async throws -> Void) async throws {
            let (owner, standby, process) = try await awaitStandby()
            let source = try vm.processes(on: owner)
            try await fault(stage.node(owner), stage.node(standby))
            try await awaitResponses()
            try await vm.makeWhole()
            #expect(try await awaitStandby(replacing: process).owner == owner)
            #expect(try vm.processes(on: owner) == source)
        }

        /// The journal can be read only while the relay does not write.
        func stopAndCheckJournal() async throws {
            _ = try await vm.client(n1).stopMachine(vm.name, force: true)
            try await awaitNoProcesses()
            try await vm.checkJournal()
        }

        func awaitNoProcesses() async throws {
            try await vm.waitUntil(within: 60, "A process of the VM remains.") {
                try ClusterStage.nodes.allSatisfy { node in
                    try vm.processes(on: node).isEmpty && stage.node(node).member.processes(named: "apus-checkpoint").isEmpty
                }
            }
        }
    }

    @Test("The guest continues on its standby after power cuts, and after a crash of QEMU or the relay", .timeLimit(.minutes(20)))
    func takeover() async throws {
        try await Scene.run { scene in
            try await scene.survives {
                try await scene.vm.waitUntil(within: 60, every: 500, "The protection report does not show the standby.") {
                    try await scene.vm.client(n1).call(Endpoints.protection).machines.first?.recovery?.outcome == .continues
                }
                try await scene.continuesAlone { try #require($1.signal(SIGKILL, processesNamed: "qemu-system-x86_64") == 1) }
                // The second source is a former standby.
                for _ in 1...2 { try await scene.takesOver { try await $0.powerOff() } }
                for program in ["qemu-system-x86_64", "apus-checkpoint"] {
                    try await scene.takesOver { try #require($0.signal(SIGKILL, processesNamed: program) == 1) }
                }
            }
            try await scene.stopAndCheckJournal()
        }
    }

    @Test("The guest continues alone when its standby crashes, hangs or loses power", .timeLimit(.minutes(20)))
    func lostStandby() async throws {
        try await Scene.run { scene in
            try await scene.survives {
                try await scene.continuesAlone { try #require($1.signal(SIGKILL, processesNamed: "qemu-system-x86_64") == 1) }
                try await scene.continuesAlone { try #require($1.signal(SIGSTOP, processesNamed: "apus-checkpoint") == 1) }
                try await scene.continuesAlone { try await $1.powerOff() }
            }
            try await scene.stopAndCheckJournal()
        }
    }

    @Test("The guest continues alone when the link is cut, also on an isolated owner", .timeLimit(.minutes(20)))
    func cutLink() async throws {
        try await Scene.run { scene in
            try await scene.survives {
                try await scene.continuesAlone { owner, _ in try await owner.cut(.migration, isSilent: true) }
                let survivor = try await scene.stage.holder()
                if try await scene.awaitStandby().owner == survivor { try await scene.vm.migrate(to: other(survivor)) }
                try await scene.continuesAlone { owner, _ in
                    for network in [LabNetwork.cluster, .migration] { try await owner.cut(network, isSilent: true) }
                    try await scene.stage.wait(untilIsolated: owner.name, seenFrom: survivor)
                }
            }
            try await scene.stopAndCheckJournal()
        }
    }

    @Test("Checkpoints outlive a restart of apusd on both nodes", .timeLimit(.minutes(20)))
    func serviceRestart() async throws {
        try await Scene.run { scene in
            try await scene.survives {
                let before = try await scene.awaitStandby()
                for node in [before.owner, before.standby] {
                    try await scene.stage.node(node).restartService(with: SIGKILL)
                    try await scene.stage.settle()
                    try await scene.awaitResponses()
                }
                #expect(try await scene.awaitStandby().process == before.process)
                try await scene.takesOver { try await $0.powerOff() }
                // The next service finds the relay with output that no standby has acknowledged.
                try await scene.continuesAlone { owner, standby in
                    try #require(owner.signal(SIGSTOP, processesNamed: "apusd") == 1)
                    try #require(standby.signal(SIGKILL, processesNamed: "apus-checkpoint") == 1)
                    try await owner.restartService(with: SIGKILL)
                }
            }
            try await scene.stopAndCheckJournal()
        }
    }

    @Test("A pause or a tag keeps the standby, other operations suspend it or fail, and a shutdown ends it", .timeLimit(.minutes(20)))
    func operations() async throws {
        try await Scene.run { scene in
            let (vm, shell) = (scene.vm, scene.stage.shell)
            try await scene.survives {
                let before = try await scene.awaitStandby()
                try await shell.run("apus vm pause \(vm.name)")
                try await Task.sleep(for: .seconds(1))
                let record = vm.lastRecord()
                try await Task.sleep(for: .seconds(4))
                #expect(vm.lastRecord() == record, "A checkpoint has resumed the paused guest.")
                try await shell.run("apus vm resume \(vm.name)")
                try await shell.run("apus vm set \(vm.name) tags=db")
                try await scene.awaitResponses()
                #expect(try await scene.awaitStandby().process == before.process)

                try await shell.run("apus vm clone \(vm.name) copy")
                try await scene.awaitStandby(replacing: before.process)
                try await vm.migrate(to: before.standby)
                #expect(try await scene.awaitStandby().owner == before.standby)

                var larger = try await vm.client(n1).machine(vm.name).machine.definition
                larger.disks[0].byteCount *= 2
                let request = ChangeMachineRequest(definition: larger, basis: nil)
                let refusal = await #expect(throws: APIError.self) { _ = try await vm.client(n1).changeMachine(vm.name, request) }
                #expect(
                    refusal?.message.contains("cannot grow while the VM runs with fault tolerance") == true,
                    "\(String(describing: refusal))")
            }
            try await vm.type("killall journal; sync; poweroff -f", on: scene.awaitStandby().owner)
            try await scene.awaitNoProcesses()
            #expect(try await vm.client(n1).machine(vm.name).state == .stopped)
            // The guest reports a record when its write has completed, which for a held write is before the volume has it.
            #expect(try await vm.journal().last >= vm.lastRecord())
            try await vm.checkJournal()
        }
    }

    @Test(
        "An encrypted UEFI guest continues after a backup, a drain and a save, and a restored one gets a standby", .timeLimit(.minutes(20)))
    func lifecycle() async throws {
        try await Scene.run(isEncryptedUEFI: true) { scene in
            let (vm, shell) = (scene.vm, scene.stage.shell)
            let repository = try TemporaryPath.directory("repository", in: "/tmp")
            try await scene.survives {
                try await scene.takesOver { try await $0.powerOff() }
                var before = try await scene.awaitStandby()
                try await shell.run("apus backup add plan \(vm.name) --to \(repository.path) --no-verify; apus backup run plan")
                before = try await scene.awaitStandby(replacing: before.process)
                for node in [before.standby, before.owner] {
                    try await shell.run("apus node pause \(node) --drain")
                    try await vm.waitUntil(within: 60, "The drained node keeps a process.") { try vm.processes(on: node).isEmpty }
                    try await scene.awaitResponses()
                    try await shell.run("apus node resume \(node)")
                    try await scene.awaitStandby()
                }
                try await shell.run("apus vm save \(vm.name); apus vm start \(vm.name)")
                try await scene.takesOver { try await $0.powerOff() }
            }
            try await shell.run("apus vm stop \(vm.name) --force; apus vm delete \(vm.name) --yes --purge; apus backup restore \(vm.name)")
            try await vm.waitUntil(within: 180, every: 500) { try await scene.stage.lab.guestResponds(at: Scene.address) }
            try await scene.survives { try await scene.takesOver { try await $0.powerOff() } }
        }
    }

    @Test(
        "The setting is refused with the reason if the nodes have an older QEMU", .timeLimit(.minutes(10)),
        .enabled("The host's QEMU supports fault tolerance.") { try await hostHasOlderQEMU() })
    func olderQEMU() async throws {
        try await ClusterStage.run(nodes: 2, hasWitness: true) { stage in
            try await stage.settle()
            try await GuestMachine.prepare(stage)
            let version = try #require(try await stage.client(of: n2).nodes().last?.facts?.qemuVersion)
            var vm = GuestMachine(stage, number: 2)
            try await vm.create(bootsFromDisk: false)
            var definition = try await vm.client(n1).machine(vm.name).machine.definition
            definition.isFaultTolerant = true
            let (existing, request) = (vm, ChangeMachineRequest(definition: definition, basis: nil))
            let change = await #expect(throws: APIError.self) { _ = try await existing.client(n1).changeMachine(existing.name, request) }
            vm = GuestMachine(stage, number: 3)
            vm.change = { $0.isFaultTolerant = true }
            let new = vm
            let creation = await #expect(throws: APIError.self) { _ = try await new.create(bootsFromDisk: false) }
            for refusal in [change, creation] {
                let message = refusal?.message ?? ""
                #expect(message.contains("two nodes with QEMU 11.1 or later") && message.contains("n2 has QEMU \(version)"), "\(message)")
            }
            #expect(try await vm.client(n1).machines().map(\.machine.definition.isFaultTolerant) == [nil])
        }
    }
}

private func hostHasOlderQEMU() async throws -> Bool {
    let version = try await checkProgram(["qemu-system-x86_64", "--version"]).drop { !$0.isNumber }.prefix { !$0.isWhitespace }
    return !FaultTolerance.supports(qemuVersion: String(version))
}
