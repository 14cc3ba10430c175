import ClusterAPI
import ClusterModel
import Foundation
import Lab
import LabTesting
import NodeClient
import QMP
import Testing

/// Goal: a guest gets a new QEMU process without a reboot, a lost write or a lost datagram, and no fault leaves it in none or in two.
@Suite(.serialized, .lab, .timeLimit(.minutes(10)), .enabled(if: geteuid() == 0, "The lab needs root."), .tags(.failureDetection))
struct ReplacementTests {
    /// Runs `body` with a running VM that has a thin disk, and verifies that its guest has booted only once.
    private func withVM(
        _ number: Int, isShared: Bool, memoryMiB: Int = 256, _ body: (MovingMachine, NodeName) async throws -> Void
    ) async throws {
        var vm = MovingMachine(try Stage.get(), number: number, isThin: true, memoryMiB: memoryMiB)
        vm.change = { $0.hasSharedMemory = isShared ? true : nil }
        try await vm.quiet()
        try await vm.whileThere { place in
            try await body(vm, place.node)
            try await verify(vm, succeeds: "vm stop \(vm.name) --force", "vm convert-disks \(vm.name) thick")
            let journal = try await vm.journal()
            #expect(journal.good && journal.boots == 1, "\(journal)")
        }
    }

    private func verify(_ vm: MovingMachine, succeeds commands: String...) async throws {
        for command in commands {
            try await vm.stage.node(n1).check([vm.lab.tools.command] + command.split(separator: " ").map(String.init), seconds: 120)
        }
    }

    private func replace(_ vm: MovingMachine) async throws -> QEMUReplacement {
        try await vm.client().call(Endpoints.replaceQEMU, vm.name)
    }

    /// Waits until the guest responds in its only process, and nothing of another one is left. Returns that process.
    private func settledProcess(of vm: MovingMachine, on node: NodeName) async throws -> Int32 {
        #expect(try await vm.settle(within: 60).node == node)
        try await expectEventually(within: 30) { try !FileManager.default.fileExists(atPath: vm.folder(on: node) + "+") }
        let links = try await vm.stage.node(node).check(["ip", "-o", "link"])
        #expect(links.split(separator: "\n").count { $0.contains("fe" + vm.mac.dropFirst(2)) } == 1, "\(links)")
        return try #require(try vm.processes(on: node).first)
    }

    @Test("Memory is copied, and handed over once it is shared; traffic, filters and dirty bitmaps continue")
    func copyAndHandOver() async throws {
        try await withVM(61, isShared: false) { vm, node in
            let bitmap = "backup.nightly.\(UUID())"
            _ = try await vm.execute(.bitmapAdd(bitmap, to: "disk0", granularity: UInt32(65_536)), on: node)
            var processes = [try await settledProcess(of: vm, on: node)]
            let startedAt = try await vm.client().machine(vm.name).guest?.startedAt
            let traffic = try await Traffic(vm.lab, to: vm)
            for (round, isHandedOver) in [false, false, true, true, true].enumerated() {
                if round == 1 { try await verify(vm, succeeds: "vm set \(vm.name) sharedMemory=yes") }
                let result = try await replace(vm)
                #expect(result.isMemoryHandedOver == isHandedOver && result.pauseMilliseconds != nil, "\(round): \(result)")
                processes.append(try await settledProcess(of: vm, on: node))
            }
            let seen = try await traffic.end()
            for udp in seen.udp { #expect(udp.answered > 50 && udp.lost == 0, "\(udp)") }
            for echo in seen.echo { #expect(echo.errors == 0, "\(echo)") }
            #expect(Set(processes).count == processes.count)
            #expect(try await vm.client().machine(vm.name).guest?.startedAt == startedAt)
            let bitmaps = try await vm.execute(.queryNamedBlockNodes, on: node).flatMap { $0.bitmaps ?? [] }
            #expect(bitmaps.map(\.name) == [bitmap] && bitmaps.allSatisfy { $0.isRecording && $0.dirtyBytes > 0 }, "\(bitmaps)")

            // After an odd number of replacements, the adapter has its other tap.
            try await expectEventually(within: 30) {
                let rules = try await vm.stage.node(node).check(["nft", "list", "ruleset"])
                return rules.split(separator: "table ").contains { $0.contains(vm.mac) && $0.contains("_0\" priority filter;") }
            }

            // These transfers must include the shared memory.
            try await verify(vm, succeeds: "vm save \(vm.name)", "vm resume \(vm.name)")
            let resumed = try await vm.settle(within: 60).node
            #expect(try await replace(vm).isMemoryHandedOver)
            try await vm.bring(to: other(resumed))
            #expect(try await replace(vm).isMemoryHandedOver)
        }
    }

    @Test("A paused guest stays paused, and a stopped VM is rejected")
    func pausedAndStopped() async throws {
        try await withVM(62, isShared: true) { vm, node in
            try await verify(vm, succeeds: "vm pause \(vm.name)")
            #expect(try await replace(vm).pauseMilliseconds == nil)
            #expect(try await vm.client().machine(vm.name).state == .paused)
            try await verify(vm, succeeds: "vm snapshot create \(vm.name) paused", "vm snapshot delete \(vm.name) paused --yes")
            try await verify(vm, succeeds: "vm resume \(vm.name)")
            _ = try await settledProcess(of: vm, on: node)
        }
        let error = await #expect(throws: APIError.self) { try await replace(Stage.get().machine) }
        #expect(error?.message.contains("is not running") == true)
    }

    @Test("The memory of a VM with 8 GiB is handed over without being allocated")
    func largeVM() async throws {
        try await withVM(63, isShared: true, memoryMiB: 8_192) { vm, node in
            #expect(try await replace(vm).isMemoryHandedOver)
            let process = try await settledProcess(of: vm, on: node)
            var memory = stat()
            let result = stat("/proc/\(process)/fd/0", &memory)
            #expect(result == 0 && memory.st_size == 8 << 30 && memory.st_blocks * 512 < 1 << 30)
        }
    }

    private enum Fault: CaseIterable { case newQEMUDies, serviceDies, serviceStops, cancellation }

    /// Starts a replacement, and returns when it waits at a pause point.
    private func hold(
        _ vm: MovingMachine, on node: NodeName, at point: String
    ) async throws -> (request: Task<QEMUReplacement, any Error>, held: HeldPhase) {
        let held = try vm.stage.hold(point, on: node)
        let request = Task { try await replace(vm) }
        try await requireEventually(within: 60) { try held.isReached }
        return (request, held)
    }

    @Test("After a fault at any step, the guest continues in one process", arguments: [true, false])
    func faults(isShared: Bool) async throws {
        try await withVM(isShared ? 64 : 65, isShared: isShared) { vm, node in
            let host = try vm.stage.node(node)
            for point in ["prepared", "stopped", "loaded", "committed"] {
                // The copy differs from the handover only in the transfer.
                for fault in isShared ? Fault.allCases : [.newQEMUDies, .serviceDies] {
                    let old = try await settledProcess(of: vm, on: node)
                    let (request, held) = try await hold(vm, on: node, at: "replacement-" + point)
                    let new = try #require(try vm.processes(on: node).first { $0 != old })
                    switch fault {
                    case .newQEMUDies:
                        kill(new, SIGKILL)
                        try await requireEventually(within: 10) { try vm.processes(on: node) == [old] }
                    case .serviceDies: try await host.restartService(with: SIGKILL)
                    case .serviceStops where point == "committed": break
                    case .serviceStops: try await host.restartService(with: SIGTERM)
                    case .cancellation:
                        let task = try #require(try await vm.client().tasks().first { $0.endedAt == nil && $0.title.contains("QEMU") })
                        if point != "committed" { try await verify(vm, succeeds: "task cancel \(task.id)") }
                    }
                    try held.release()
                    let result = await request.result
                    try await vm.quiet()
                    let survivor = try await settledProcess(of: vm, on: node)
                    #expect(survivor == (point == "committed" && fault != .newQEMUDies ? new : old), "\(fault) when \(point): \(result)")
                    if fault == .newQEMUDies { #expect("\(result)".contains("remains in its previous process"), "\(point): \(result)") }
                }
            }
            #expect(try await replace(vm).isMemoryHandedOver == isShared)
        }
    }

    @Test("A power-off does not wait for a replacement, and ends both processes")
    func powerOff() async throws {
        let vm = try Stage.get().machine
        let node = try await vm.ready().node
        let (request, held) = try await hold(vm, on: node, at: "replacement-loaded")
        _ = try await vm.client().stopMachine(vm.name, force: true)
        #expect(try vm.processes(on: node).isEmpty)
        try held.release()
        await #expect(throws: APIError.self) { try await request.value }
        #expect(try await vm.client().machine(vm.name).state == .stopped)
    }
}
