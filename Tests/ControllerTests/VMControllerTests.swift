import ClusterAPI
import ClusterModel
import ClusterRules
import Executors
import Foundation
import MachineRules
import NodeContext
import NodeStorage
import QEMU
import Testing
import VMMigration

@testable import VMReplication
@testable import VMRuntime

/// The real controller of the VM `web`, which n1 owns and should run.
@Suite("VM controller", .timeLimit(.minutes(2)))
struct VMControllerTests {
    @Test("a VM that should run is started once, and only after the node has compared its VMs with the log")
    func start() async throws {
        try await withController { rig in
            await rig.open(epoch: 2, isCompared: false)
            await rig.reconcile()
            #expect(await rig.node.launched.isEmpty)
            await rig.open(epoch: 2)
            await rig.reconcile()
            #expect(await rig.node.launched.map(\.isRunning) == [true])
            #expect(await rig.controller.status.state == .running)
            await #expect { try await rig.controller.start() } throws: { "\($0)".contains("already running") }
        }
    }

    @Test("the backup catalog waits for the key while the cluster engine starts")
    func catalogDuringRestart() async throws {
        try await withController { rig in
            _ = await rig.node.order(.changeBackups(change: .setKey(key: Secret("key"))))
            await rig.node.restartEngine(lastingReads: 3)
            let catalog = BackupCatalog(environment: rig.controller.environment)
            await #expect(throws: Never.self) { _ = try await catalog.repository(at: "/mnt/nas") }
        }
    }

    @Test("stop and start requests change the desired state, and a stopped VM stays stopped", arguments: [false, true])
    func requests(force: Bool) async throws {
        try await withController { rig in
            let first = try await rig.boot()
            try await rig.controller.stop(force: force)
            await rig.reconcile()
            #expect(first.process.hasEnded)
            #expect(await rig.node.cleanUpCount == 1)
            #expect(try await rig.inLog.desired == .stopped)
            #expect(await rig.node.launched.count == 1)
            #expect(try await rig.controller.start())
            #expect(try await rig.inLog.desired == .running)
            #expect(await rig.node.launched.map(\.isRunning) == [false, true])
        }
    }

    @Test("after a complete outage, a replicated VM stays on its node and waits until it is confirmed")
    func unreachableSite() async throws {
        try await withController { rig in
            let (vm, _) = try await rig.replicateToUnreachableSite(policy: .auto)
            await rig.reconcile()
            await #expect { try await rig.controller.start() } throws: { "\($0)".contains("apus replica confirm web") }
            #expect(await rig.node.launched.isEmpty)
            ClearanceFile(runtime: rig.sites).add(SiteClearance(vms: [vm]))
            _ = try await rig.boot()
        }
    }

    @Test("a superseded guest is powered off without quorum, and does not start again before or after the log has the failover")
    func superseded() async throws {
        try await withController { rig in
            let (vm, site) = try await rig.replicateToUnreachableSite(policy: .start)
            // No failover can supersede a VM whose first copy has not begun.
            try await rig.log.commit(.changeReplication(vm: vm, change: .beginFirstCopy))
            let qemu = try await rig.boot()
            var remote = await rig.log.state
            remote.machines[Rig.web]?.replication?.generation = 2
            await rig.loseQuorum(.isolated)
            rig.sites.state.contacts.record(OwnershipReport(of: remote, for: site), of: site, at: rig.clock.now)
            rig.sites.state.contacts.changes.finish()
            await OwnershipEnforcer(runtime: rig.sites).run()
            #expect(qemu.process.hasEnded)

            await rig.open(epoch: 2)
            await rig.reconcile()
            try await rig.log.commit(.changeReplication(vm: vm, change: .supersede(generation: 2)))
            await rig.reconcile()
            #expect(await rig.node.launched.count == 1)
            #expect(await !rig.controller.stored.shouldRun)
        }
    }

    @Test("a guest that shuts itself down is not restarted, and the log is told so")
    func guestShutdown() async throws {
        try await withRunningVM { rig, qemu in
            qemu.runState = "shutdown"
            await rig.reconcile()
            #expect(qemu.process.hasEnded)
            #expect(await rig.node.launched.count == 1)
            let inLog = try await rig.inLog
            let command = await rig.controller.report(inLog, overlap: nil).order
            #expect(command == .stopMachine(machine: Rig.web, reason: "The guest has shut down."))
        }
    }

    @Test("a VM that the cluster has stopped while its node was off stays stopped")
    func stoppedInLog() async throws {
        try await withRunningVM { rig, qemu in
            #expect(await rig.controller.report(try rig.inLog, overlap: nil).order == nil)
            try await qemu.process.kill()
            try await rig.log.commit(.stopMachine(machine: Rig.web))
            let restarted = try await rig.restartService()
            await restarted.reconcile()
            #expect(await rig.node.launched.count == 1)
            #expect(await restarted.controller.report(try rig.inLog, overlap: nil).order == nil)
            await restarted.controller.close()
        }
    }

    @Test("a VM that was stopped without quorum stays stopped, also after a service restart")
    func stoppedWithoutQuorum() async throws {
        try await withRunningVM { rig, _ in
            #expect(await rig.controller.report(try rig.inLog, overlap: nil).order == nil)
            await rig.loseQuorum(.isolated)
            try await rig.controller.stop(force: true)
            let restarted = try await rig.restartService()
            await restarted.reconcile()
            #expect(await rig.node.launched.count == 1)
            let command = await restarted.controller.report(try await rig.inLog, overlap: nil).order
            #expect(command == .stopMachine(machine: Rig.web, reason: "The VM stopped on n1 before the cluster could record it."))
            await restarted.controller.close()
        }
    }

    @Test("a delayed stop entry does not power off a running guest")
    func delayedStop() async throws {
        try await withRunningVM { rig, qemu in
            #expect(await rig.controller.report(try rig.inLog, overlap: nil).order == nil)
            try await rig.log.commit(.stopMachine(machine: Rig.web))
            await rig.open(epoch: 2)
            await rig.reconcile()
            #expect(qemu.isRunning)
            #expect(await rig.controller.report(try rig.inLog, overlap: nil).order == .startMachine(machine: Rig.web))
        }
    }

    @Test("periodic work skips a stopped VM until a request arrives")
    func idle() async throws {
        try await withController { rig in
            func isActive() async throws -> Bool {
                await rig.reconcile()
                _ = await rig.controller.report(try rig.inLog, overlap: nil)
                return rig.controller.roster.active[Rig.web] != nil
            }
            #expect(try await isActive())
            try await rig.controller.stop(force: true)
            #expect(try await !isActive())
            #expect(try await rig.controller.start())
            #expect(rig.controller.roster.active[Rig.web] != nil)
        }
    }

    @Test("a guest resumes although QEMU hangs in the cancellation of its migration")
    func stuckCancellation() async throws {
        try await withRunningVM { rig, qemu in
            qemu.runState = "finish-migrate"
            await rig.reconcile()
            #expect(qemu.isRunning)
        }
    }

    @Test("a VM that keeps crashing stays stopped, but one that crashes rarely is always restarted", arguments: [(10, 3), (100, 7)])
    func crashes(secondsApart: Int, launches: Int) async throws {
        try await withRunningVM { rig, _ in
            for _ in 0..<6 {
                rig.clock.advance(by: .seconds(secondsApart))
                try await rig.node.launched.last?.process.kill()
                await rig.reconcile()
            }
            #expect(await rig.node.launched.count == launches)
            #expect(await rig.node.launched.last?.isRunning == (launches == 7))
        }
    }

    @Test("a failed start is retried after a pause")
    func failedStart() async throws {
        try await withController { rig in
            await rig.node.setDuringLaunch { throw MemoryQEMU.Failure(reason: "The bridge is missing.") }
            await rig.controller.reconcile()
            #expect(await rig.controller.status.note?.contains("The bridge is missing.") == true)
            #expect(await rig.controller.due == nil)
            await rig.node.setDuringLaunch {}
            rig.clock.advance(by: StartAttempts.longestPause)
            #expect(await rig.controller.due == .atRest)
            _ = try await rig.boot()
        }
    }

    @Test("a new node service adopts the running QEMU")
    func serviceRestart() async throws {
        try await withRunningVM { rig, qemu in
            let restarted = try await rig.restartService()
            await restarted.reconcile()
            #expect(await rig.node.launched.count == 1)
            #expect(qemu.isRunning)
            #expect(await restarted.controller.status.processID == qemu.process.processID)
            await restarted.controller.close()
        }
    }

    @Test("a start is not disturbed by a loss of quorum that ends before the guest runs")
    func quorumFlapsDuringStart() async throws {
        try await withController { rig in
            await rig.node.setAfterLaunch {
                await rig.node.setAfterLaunch {}
                await rig.loseQuorum(.lost(since: .zero))
                await rig.open(epoch: 2)
                await rig.controller.follow(.open)
            }
            await rig.reconcile()
            #expect(await rig.node.launched.map(\.isRunning) == [true])
            #expect(await rig.node.launched.map(\.resumeCount) == [1])
        }
    }

    // MARK: One owner

    @Test("a guest does not run if the VM was reassigned while its QEMU was starting")
    func reassignedDuringStart() async throws {
        try await withController { rig in
            await rig.node.setDuringLaunch { try await rig.assign(to: n2) }
            await rig.controller.reconcile()
            #expect(await rig.controller.status.note?.contains("was reassigned to n2 while it was starting") == true)
            await rig.reconcile()
            let qemu = try #require(await rig.node.launched.first)
            #expect(qemu.resumeCount == 0 && qemu.process.hasEnded)
        }
    }

    @Test("a VM is not started while the shared disk names another owner with a newer epoch")
    func disputedOwnership() async throws {
        try await withController { rig in
            await rig.node.setDiskRecord(OwnershipRecord(vmID: try rig.inLog.machine.definition.id, owner: n2.name, epoch: 2))
            await rig.reconcile()
            #expect(await rig.node.launched.isEmpty)
            #expect(await rig.controller.status.note?.contains("assigns it to another node") == true)
        }
    }

    @Test("an isolated node keeps its guest running")
    func isolation() async throws {
        try await withRunningVM { rig, qemu in
            await rig.loseQuorum(.isolated)
            await rig.reconcile()
            #expect(qemu.isRunning && qemu.resumeCount == 1)
        }
    }

    @Test("a guest is paused without quorum, and resumes only if no other node has owned it since", arguments: [0, 1, 2])
    func quorumLoss(reassignments: Int) async throws {
        try await withRunningVM { rig, qemu in
            await rig.loseQuorum(.lost(since: .zero))
            await rig.reconcile()
            #expect(qemu.runState == "paused")
            for owner in [n2, n1].prefix(reassignments) { try await rig.assign(to: owner) }
            await rig.open(epoch: 2)
            await rig.controller.follow(.open)
            #expect(qemu.resumeCount == (reassignments == 0 ? 2 : 1))
            #expect(qemu.process.hasEnded == (reassignments > 0))
        }
    }

    @Test("a paused guest is stopped at the pause limit, and boots again when quorum returns")
    func pauseLimit() async throws {
        try await withRunningVM { rig, qemu in
            await rig.loseQuorum(.lost(since: .zero))
            #expect(qemu.runState == "paused" && !qemu.process.hasEnded)
            await rig.loseQuorum(.givenUp(after: 5))
            await rig.reconcile()
            #expect(await rig.node.launched.map(\.process.hasEnded) == [true])
            await rig.open(epoch: 2)
            await rig.controller.follow(.open)
            await rig.reconcile()
            #expect(await rig.node.launched.map(\.isRunning) == [false, true])
        }
    }

    @Test("a start request resumes a paused guest, but boots anew if its memory is older than its disks", arguments: [false, true])
    func startWhilePaused(isOutdated: Bool) async throws {
        try await withRunningVM { rig, qemu in
            qemu.runState = "paused"
            if isOutdated { for owner in [n2, n1] { try await rig.assign(to: owner) } }
            #expect(try await rig.controller.start())
            #expect(await rig.node.launched.map(\.isRunning) == (isOutdated ? [false, true] : [true]))
        }
    }

    @Test("a returning node kills the QEMU of a VM that has failed over, and forgets the VM")
    func failedOver() async throws {
        try await withRunningVM { rig, qemu in
            for presence in [NodePresence.lost, .fenced] {
                try await rig.log.commit(.nodeDown(node: n1.id, presence: presence, reason: ""))
            }
            try await rig.assign(to: n2, cause: .failover)
            try await rig.log.commit(.nodeUp(node: n1.id))
            let inLog = try await rig.inLog
            _ = try await rig.controller.endIfForeign([inLog.machine.definition.id: inLog], in: rig.log.state, on: n1.id)
            #expect(qemu.process.hasEnded)
            await rig.open(epoch: 2)
            await rig.reconcile()
            #expect(await rig.controller.isForgotten)
            #expect(await rig.node.launched.count == 1)
        }
    }

    @Test("a source that lost power during a migration records it before it forgets the VM")
    func migrationAfterPowerCut() async throws {
        try await withController { rig in
            let (id, order) = (UUID(), MigrationOrder(vm: Rig.web, destination: n2.name, kind: .live))
            await rig.controller.note { @Sendable stored in (stored.outgoing, stored.order) = (id, order) }
            for presence in [NodePresence.lost, .fenced] {
                try await rig.log.commit(.nodeDown(node: n1.id, presence: presence, reason: ""))
            }
            try await rig.assign(to: n2, cause: .failover)
            try await rig.log.commit(.nodeUp(node: n1.id))
            await rig.open(epoch: 2)
            await rig.reconcile()
            #expect(await rig.controller.isForgotten)
            let record = try #require(rig.controller.tools.departures.history.record(id))
            #expect(record.outcome == .failed && record.owner == n2.name)
        }
    }

    func withRunningVM(_ body: (Rig, MemoryQEMU) async throws -> Void) async throws {
        try await withController { try await body($0, $0.boot()) }
    }

    func withController(_ body: (Rig) async throws -> Void) async throws {
        let directory = "/tmp/apus-controller-\(UUID().uuidString.prefix(8))"
        let clock = TestClock()
        let log = try await MemoryLog(clock: clock)
        try await log.addMachine(Rig.web, on: n1)
        let node = MemoryNode(log: log)
        let stored = StoredMachine(machine: try #require(await log.state.machines[Rig.web]).machine, shouldRun: true)
        let rig = try await Rig(stored, log: log, node: node, clock: clock, directory: directory)
        do { try await body(rig) } catch { Issue.record(error) }
        await rig.controller.close()
        for qemu in await node.launched { try await qemu.destroy() }
        try FileManager.default.removeItem(atPath: directory)
    }
}

/// A controller, and the part of `ClusterFollower` that tells it about quorum.
struct Rig {
    static let web = VMName(unchecked: "web")

    let log: MemoryLog
    let node: MemoryNode
    let clock: TestClock
    let controller: VMController
    let sites: SiteRuntime
    private let directory: String

    init(_ stored: StoredMachine, log: MemoryLog, node: MemoryNode, clock: TestClock, directory: String) async throws {
        (self.log, self.node, self.clock, self.directory) = (log, node, clock, directory)
        let state = SiteState()
        let tools = try node.tools(in: directory, clock: clock, sites: state)
        sites = SiteRuntime(tools: tools, state: state)
        controller = VMController(stored, tools: tools)
        #expect(tools.roster.add(controller, as: Self.web))
        await open(epoch: 1)
    }

    var inLog: ClusterMachine { get async throws { try #require(await log.state.machines[Self.web]) } }

    /// Runs several rounds, so that a wrong second step shows too.
    func reconcile() async { for _ in 0..<3 { await controller.reconcile() } }

    func boot() async throws -> MemoryQEMU {
        await reconcile()
        let qemu = try #require(await node.launched.last)
        try #require(qemu.isRunning)
        return qemu
    }

    func open(epoch: UInt64, isCompared: Bool = true) async {
        await node.setEpoch(epoch)
        _ = controller.gate.open(epoch)
        if isCompared { controller.gate.noteCompared(in: epoch) }
    }

    func loseQuorum(_ phase: NodeStanding.Phase) async {
        await node.setEpoch(nil)
        _ = controller.gate.open(nil)
        await controller.follow(phase)
    }

    func assign(to owner: TestNode, cause: OwnerChangeCause = .migration) async throws {
        let machine = try await inLog
        let change = OwnerChange(machine: Self.web, from: machine.owner, to: owner.id, epoch: machine.epoch + 1, cause: cause)
        try await log.commit(.changeOwner(change: change))
    }

    func replicateToUnreachableSite(policy: UnreachableSitePolicy) async throws -> (vm: UUID, site: UUID) {
        var site = PeerSite(id: UUID(), name: SiteName(unchecked: "dr"), grant: SiteGrant(quotaBytes: 1))
        site.ifUnreachable = policy
        let vm = try await inLog.machine.definition.id
        try await log.commit(
            .changeSites(change: .pair(site: site)),
            .changeReplication(vm: vm, change: .configure(site: site.id, settings: ReplicationSettings())))
        sites.state.contacts.recordFailure(of: site.id, at: clock.now, isProbe: false)
        return (vm, site.id)
    }

    /// Ends the controller, and creates a new one from the state directory.
    func restartService() async throws -> Rig {
        await controller.close()
        let stored = try #require(try controller.tools.store.load().machines.first)
        return try await Rig(stored, log: log, node: node, clock: clock, directory: directory)
    }
}
