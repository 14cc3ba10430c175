import ClusterAPI
import ClusterModel
import Foundation
import Lab
import NodeClient
import Testing

@testable import ClusterTesting

/// Goal: a volume on a share supports the daily operations, and its VMs fail over only after their host is off.
///
/// The share is a directory of the host. `Lab/hosts/nfs.sh` tests a real NFS server.
@Suite(.serialized, .enabled(if: geteuid() == 0, "The lab needs root."), .tags(.failureDetection))
struct NFSVolumeTests {
    @Test("VMs on a share migrate and are backed up, and fail over only with a BMC or a watchdog", .timeLimit(.minutes(8)))
    func lifecycle() async throws {
        try await ClusterStage.run(nodes: 2, hasWitness: true, storage: .nfs) { stage in
            try await GuestMachine.prepare(stage)
            let (thick, thin) = (GuestMachine(stage, number: 1), GuestMachine(stage, number: 2, isThin: true))
            for guest in [thick, thin] {
                try await guest.create()
                _ = try await guest.client().startMachine(guest.name)
                try await guest.awaitRecords(beyond: 0)
                try await guest.migrate(to: n2)
            }
            try await copyAndGrow(thick, thin)
            try await waitWithoutFence(stage, [thick, thin])
            try await failOverWithBMC(stage, [thick, thin])
            try await thick.checkJournal()
            try await thin.checkImage()
            try await failOverWithWatchdog(thick)
        }
    }

    @Test("An unmounted share creates no local file, and a hung share does not block the node service", .timeLimit(.minutes(8)))
    func unavailableShare() async throws {
        try await ClusterStage.run(nodes: 2, hasWitness: true, storage: .nfs) { stage in
            try await GuestMachine.prepare(stage)
            let guest = GuestMachine(stage, number: 1)
            try await guest.create()
            _ = try await guest.client().startMachine(guest.name)
            try await guest.awaitRecords(beyond: 0)
            try await unmountShare(guest)
            try await hangShare(guest)
            try await guest.migrate(to: n2)
            try await guest.checkJournal()
        }
    }

    private func unmountShare(_ guest: GuestMachine) async throws {
        let (stage, node) = (guest.stage, try guest.stage.node(n2))
        try await node.withoutShare {
            try await killServices(on: node)
            try await requireShare(.failed, on: [n2], stage)
            try await stage.settle()
            let addition = try await stage.shell.run("apus disk add nfs \(LabShare.name) --label stray --size 64M", on: 1, succeeds: false)
            #expect(addition.contains("not mounted"), "\(addition)")
            let migration = try await stage.shell.run("apus vm migrate \(guest.name) --to n2", succeeds: false)
            #expect(migration.contains("n2 cannot access"), "\(migration)")
            #expect(try await stage.shell.run("find \(LabShare.name.mountPoint) -mindepth 1", on: 1).isEmpty)
            try await guest.awaitRecords(beyond: guest.lastRecord())
        }
        try await requireShare(.mounted, on: [n2], stage)
    }

    /// The services start while the share hangs on both nodes, so each of them has to open its files there.
    private func hangShare(_ guest: GuestMachine) async throws {
        let (stage, qemu) = (guest.stage, try guest.processes(on: n1))
        try await stage.node(n1).withHungShare {
            try await stage.node(n2).withHungShare {
                for node in stage.lab.nodes { try await killServices(on: node) }
                try await requireShare(.failed, on: stage.nodes, stage)
                try await stage.settle()
                for index in stage.nodes.indices {
                    try await stage.shell.run("apus vm list; apus disk list; apus events --note hung", on: index)
                }
            }
        }
        try await guest.awaitRecords(beyond: guest.lastRecord())
        #expect(try guest.processes(on: n1) == qemu)
        try await requireShare(.mounted, on: stage.nodes, stage)
    }

    /// Kills the processes that have the volume's file open, and waits for the new node service.
    private func killServices(on node: LabNode) async throws {
        for program in ["apusd", "apus-diskd"] { try #require(node.signal(SIGKILL, processesNamed: program) > 0) }
        try await node.waitForService()
    }

    private func requireShare(_ state: ShareMount.State, on nodes: [NodeName], _ stage: ClusterStage) async throws {
        let client = try stage.client(of: n1).waiting(.seconds(30))
        var mounts: [String: ShareMount] = [:]
        try await requireEventually(within: 90, every: 500, "\(mounts)") {
            mounts = try await client.call(Endpoints.shares).first?.nodes ?? [:]
            return nodes.allSatisfy { mounts[$0.rawValue]?.state == state }
        }
    }

    @Test("A node with pending writes cannot stop or leave, and a forced stop ends with its reset", .timeLimit(.minutes(8)))
    func stopWithPendingWrites() async throws {
        try await ClusterStage.run(nodes: 2, hasWitness: true, storage: .nfs) { stage in
            try await GuestMachine.prepare(stage)
            let (client, victim) = (try stage.node(n1).client, try stage.node(n2))
            let watchdog = try LabWatchdog(of: victim, seconds: 40)
            try await withThrowingTaskGroup(of: Void.self) { group in
                group.addTask { try await watchdog.run() }
                try await victim.reconfigure { watchdog.added(to: $0) }
                try await requireEventually(within: 90, every: 500) {
                    try await client.call(Endpoints.fencing).nodes.contains { $0.watchdogSeconds != nil }
                }
                // The data path keeps its file open after a lazy unmount, and then completes no write.
                try #require(try await victim.exec(["umount", "--lazy", LabShare.name.mountPoint]).isSuccess)
                try #require(victim.signal(SIGSTOP, processesNamed: "apus-diskd") > 0)
                try await stage.shell.refuse("apus node stop n2", with: "pending writes")

                let known = try await client.events(after: 0).last?.id ?? 0
                try await stage.shell.run("apus node stop n2 --force")
                try await requireEventually(within: 30, every: 200) {
                    try await client.events(after: known).contains { $0.kind == .nodeLost }
                }
                try await stage.shell.refuse("apus node evict n2 --yes", with: "pending writes")
                try await requireEventually(within: 120, every: 500) { !victim.isRunning }
                group.cancelAll()
            }
        }
    }

    @Test(
        "A precise watchdog spares a node with quorum, and has reset it before the failover although its feeder dies",
        .timeLimit(.minutes(8)))
    func preciseWatchdog() async throws {
        try await ClusterStage.run(nodes: 2, hasWitness: true, storage: .nfs) { stage in
            try await GuestMachine.prepare(stage)
            let guest = GuestMachine(stage, number: 1)
            try await guest.create()
            _ = try await guest.client().startMachine(guest.name)
            try await guest.awaitRecords(beyond: 0)
            try await guest.migrate(to: n2)
            let (client, victim) = (try guest.client(), try stage.node(n2))
            let watchdog = try LabWatchdog(of: victim, seconds: 10, isPrecise: true)
            try await withThrowingTaskGroup(of: Void.self) { group in
                group.addTask { try await watchdog.run() }
                try await victim.reconfigure { watchdog.added(to: $0) }
                try await requirePreciseWatchdog(client)

                // Only quorum permits the feeds of a new feeder, for longer than the timeout.
                try #require(victim.signal(SIGSTOP, processesNamed: "apus-heartbeat") > 0)
                try #require(victim.signal(SIGKILL, processesNamed: "apus-watchdog") > 0)
                try await Task.sleep(for: .seconds(16))
                try #require(victim.isRunning, "A node with quorum was reset.")
                try #require(victim.signal(SIGCONT, processesNamed: "apus-heartbeat") > 0)
                try await requirePreciseWatchdog(client)

                try await victim.cut(.cluster)
                try await stage.wait(untilIsolated: n2, seenFrom: n1)
                try await client.call(Endpoints.fenceNode, n2)
                // If the exit of the feeder closed the device, the reset would come after the failover.
                try await Task.sleep(for: .seconds(7))
                try #require(victim.signal(SIGKILL, processesNamed: "apus-watchdog") > 0)
                try await guest.waitUntil(within: 90) { try !guest.processes(on: n1).isEmpty }
                #expect(!victim.isRunning)
                group.cancelAll()
            }
            try await guest.awaitRecords(beyond: guest.lastRecord())
            try await guest.checkJournal()
            try await expectLastFence(by: "no quorum for 13 s", client)
        }
    }

    private func requirePreciseWatchdog(_ client: NodeClient) async throws {
        try await requireEventually(within: 90, every: 500) {
            try await client.call(Endpoints.fencing).nodes.contains { $0.isWatchdogPrecise }
        }
    }

    private func copyAndGrow(_ thick: GuestMachine, _ thin: GuestMachine) async throws {
        let (shell, repository) = (thick.stage.shell, try TemporaryPath.directory("nfs", in: "/tmp"))
        let acknowledged = thick.lastRecord()
        try await shell.run(
            """
            apus vm snapshot create \(thin.name) first
            apus backup add plan \(thick.name) --to \(repository.path)/backups --no-verify
            apus backup run plan
            apus backup restore \(thick.name) --as web3 --stopped
            apus backup remove plan --accept-loss backup
            apus disk grow csv1 --size 3GiB
            """)
        #expect(try await shell.run("apus vm snapshot list \(thin.name)").contains("first"))
        let restored = try await GuestMachine(thick.stage, number: 3).journal()
        #expect(restored.good && restored.last >= acknowledged, "\(restored)")

        let volume = try #require(try await thick.client().disks().first { $0.backend?.kind == .nfs })
        #expect(volume.byteCount == 3 << 30)
        var file = stat()
        try #require(stat(thick.lab.hostPath(ofShareFile: try #require(volume.backend).location), &file) == 0)
        #expect(file.st_blocks * 512 >= 3 << 30, "The file is not preallocated.")

        // The new disk is larger than the original volume, so both nodes must know the new size.
        try await shell.run("apus vm set \(thick.name) disk.data=2100MiB")
        try await thick.migrate(to: n1)
        try await thick.migrate(to: n2)
        try await thick.checkJournal()
    }

    /// Only a VM on the SAN fails over, because reservations fence it.
    private func waitWithoutFence(_ stage: ClusterStage, _ guests: [GuestMachine]) async throws {
        let (client, onSAN) = (try guests[0].client(), GuestMachine(stage, number: 4))
        try await stage.lab.makeVolume(lun: 3, label: "csv2")
        let request = CreateMachineRequest(definition: try onSAN.definition, volume: "csv2", image: GuestMachine.image)
        _ = try await onSAN.client(n2).createMachine(request)
        _ = try await onSAN.client(n2).startMachine(onSAN.name)
        try await onSAN.awaitRecords(beyond: 0)

        var reasons: [String] = []
        try await expectEventually(within: 60, every: 500, "\(reasons)") {
            let running = try await client.call(Endpoints.protection).machines.filter { guests.map(\.name).contains($0.name) }
            reasons = running.filter { $0.failover.state != .protected }.compactMap(\.failover.reason)
            return reasons.count { $0.contains("NFS") && $0.contains("watchdog") } == guests.count
        }

        let known = try await client.events(after: 0).last?.id ?? 0
        try await stage.powerOff([n2])
        try await onSAN.waitUntil(within: 90, every: 200) { try !onSAN.processes(on: n1).isEmpty }
        var events: [ClusterEvent] = []
        try await expectEventually(within: 90, every: 200, "\(events)") {
            events = try await client.events(after: known)
            return events.contains { $0.sentence.contains("cannot fail over") && "\($0.sentence) \($0.cause ?? "")".contains("NFS") }
        }
        #expect(try guests.allSatisfy { try $0.processes(on: n1).isEmpty })
    }

    /// Continues with n2 off and its VMs waiting.
    private func failOverWithBMC(_ stage: ClusterStage, _ guests: [GuestMachine]) async throws {
        let (client, victim) = (try guests[0].client(), try stage.node(n2))
        let acknowledged = guests.map { $0.lastRecord() }
        let bmc = try await victim.startBoard()
        defer { bmc.terminate() }
        try await client.call(Endpoints.setFenceDevice, n2, body: FenceDeviceRequest(device: victim.fenceDevice))
        for (guest, record) in zip(guests, acknowledged) {
            try await guest.waitUntil(within: 90, every: 200) { try !guest.processes(on: n1).isEmpty }
            try await guest.awaitRecords(beyond: record)
        }
        try await expectLastFence(by: "fence_ipmilan", client)
        try await client.call(Endpoints.setFenceDevice, n2, body: FenceDeviceRequest(device: nil))
    }

    /// The isolated node can still write to the share, so its successor must wait for the reset.
    private func failOverWithWatchdog(_ guest: GuestMachine) async throws {
        let (client, victim) = (try guest.client(), try guest.stage.node(n2))
        try await guest.bring(to: n2)
        let watchdog = try LabWatchdog(of: victim, seconds: 10)
        try await withThrowingTaskGroup(of: Void.self) { group in
            group.addTask { try await watchdog.run() }
            try await victim.reconfigure { watchdog.added(to: $0) }
            try await requireEventually(within: 90, every: 500) {
                try await client.call(Endpoints.protection).machines.first { $0.name == guest.name }?.failover.state == .protected
            }
            try await victim.cut(.cluster)
            try await guest.stage.wait(untilIsolated: n2, seenFrom: n1)
            try await client.call(Endpoints.fenceNode, n2)
            try await guest.waitUntil(within: 90) { try !guest.processes(on: n1).isEmpty }
            #expect(!victim.isRunning)
            group.cancelAll()
        }
        try await guest.awaitRecords(beyond: guest.lastRecord())
        try await guest.checkJournal()
        try await expectLastFence(by: "watchdog", client)
    }

    private func expectLastFence(by method: String, _ client: NodeClient, sourceLocation: SourceLocation = #_sourceLocation) async throws {
        let fence = try await client.events(after: 0).last { $0.kind == .nodeFenced }
        #expect(fence?.cause?.contains(method) == true, "\(String(describing: fence))", sourceLocation: sourceLocation)
    }
}
