import ClusterAPI
import ClusterModel
import ClusterRules
import Executors
import Foundation
import Testing

@testable import Failover

/// n1 leads three nodes with QEMU 10.0.13. The VM `web` runs on n3, and has enlarged virtio queues.
@Suite("Updates to QEMU 11.1", .timeLimit(.minutes(2)))
struct QEMUUpdateTests {
    private let web = VMName(unchecked: "web")
    private let clock = TestClock()
    private let log: MemoryLog
    private let hosts: MemoryHosts
    private let coordinator: FailoverCoordinator

    init() async throws {
        log = try await MemoryLog(clock: clock)
        hosts = MemoryHosts(log: log, clock: clock)
        coordinator = FailoverCoordinator(
            node: n1.name, log: log, changes: Inbox(), nodes: hosts, devices: hosts, heartbeats: hosts, clock: clock, logger: silentLogger)
        try await log.addMachine(web, on: n3)
        await hosts.set { [web] faults in
            for node in [n1, n2, n3] { faults.qemuVersions[node.name] = "10.0.13" }
            (faults.dueQEMUVersion, faults.withEnlargedQueues) = ("11.1.4", [web])
        }
    }

    /// - Returns: Why the update stopped in its first round.
    private func update(_ nodes: TestNode...) async throws -> String? {
        let update = ClusterUpdate(id: UUID(), nodes: nodes.map(\.id), packages: nil, isForSome: true, beganAt: clock.wallTime)
        try await log.commit(.beginUpdate(update: update))
        await coordinator.updateHosts()
        return await log.state.update?.problem
    }

    private func service(of node: TestNode) async -> NodeAvailability? { await log.state.nodes[node.id]?.service }

    private func setDrain(saves: Bool) async throws {
        var policy = MachinePolicy()
        (policy.departure, policy.savesOnDrain) = (.stop, saves ? true : nil)
        try await log.commit(.setPolicy(machine: web, policy: policy))
    }

    @Test("an update of all hosts stops before the first drain, with the remedy") func allHosts() async throws {
        let problem = try #require(try await update(n2, n3, n1))
        for text in ["QEMU 11.1.4", ": web.", "apus cluster update n2", "apus vm start NAME --on n2", "drain=stop"] {
            #expect(problem.contains(text), "\(problem)")
        }
        #expect(await service(of: n2) == .active)
    }

    @Test("an update continues if it affects no VM", arguments: ["normal queues", "same series", "shutdown"])
    func unaffected(reason: String) async throws {
        if reason == "normal queues" { await hosts.set { $0.withEnlargedQueues = [] } }
        if reason == "same series" { await hosts.set { $0.dueQEMUVersion = "10.0.14" } }
        if reason == "shutdown" { try await setDrain(saves: false) }
        #expect(try await update(n3, n2, n1) == nil)
        #expect(await service(of: n3) == .draining)
        #expect(await log.notes.isEmpty)
    }

    @Test("an update of only QEMU installs it without a drain") func inPlace() async throws {
        await hosts.set { ($0.withEnlargedQueues, $0.isQEMUOnly) = ([], true) }
        #expect(try await update(n3) == "These hosts have no packages.")
        #expect(await service(of: n3) == .active)
    }

    @Test("an update replaces outdated processes, and drains the node only for those that remain", arguments: [true, false])
    func replacement(succeeds: Bool) async throws {
        let database = VMName(unchecked: "db")
        try await log.addMachine(database, on: n3)
        await hosts.set { [web] faults in
            (faults.withEnlargedQueues, faults.hostPhase) = ([], .installed)
            (faults.withOutdatedQEMU, faults.irreplaceable) = ([database, web], succeeds ? [] : [database])
        }
        #expect(try await update(n3) == nil)
        for vm in [database, web] {
            let replacements = await coordinator.replacements
            let request = try #require(replacements.inProgress)
            #expect(request.vm == vm)
            #expect(await service(of: n3) == .active)
            await coordinator.replaceQEMU(request)
            await coordinator.updateHosts()
        }
        #expect(await service(of: n3) == (succeeds ? .active : .draining))
        #expect(await log.state.update?.isUnderWay == !succeeds)
        #expect(await log.notes.contains { $0.cause == "The node lacks memory." } == !succeeds)
    }

    @Test("an update waits for a node that cannot list its VMs, and reports the cause once") func missingVMList() async throws {
        let error = APIError(.failed, "The state directory is not readable.")
        await hosts.set { ($0.withEnlargedQueues, $0.hostPhase, $0.vmListError) = ([], .installed, error) }
        #expect(try await update(n3) == nil)
        await coordinator.updateHosts()
        #expect(await log.state.update?.isUnderWay == true)
        #expect(await log.notes.map(\.cause) == [error.message])
        await hosts.set { $0.vmListError = nil }
        await coordinator.updateHosts()
        #expect(await log.state.update?.isUnderWay == false)
        #expect(await log.state.update?.problem == nil)
    }

    @Test("an update does not save a VM that the new version cannot load") func save() async throws {
        try await setDrain(saves: true)
        #expect(try await update(n3)?.contains(": web.") == true)
    }

    @Test("an update of one host continues with a warning") func oneHost() async throws {
        #expect(try await update(n3) == nil)
        #expect(await service(of: n3) == .draining)
        #expect(await log.notes.map { $0.severity == .warning && $0.cause?.contains(": web.") == true } == [true])
    }

    @Test("the last host with the earlier version is not drained", arguments: ["11.1.4", nil])
    func lastHost(due: String?) async throws {
        await hosts.set { ($0.qemuVersions[n1.name], $0.qemuVersions[n2.name], $0.dueQEMUVersion) = ("11.1.4", "11.1.4", due) }
        #expect(try await update(n3)?.contains("--on n1") == true)
        #expect(await service(of: n3) == .active)
    }

    @Test("a drain selects a node that can receive the VM", arguments: [true, false])
    func drain(hasDestination: Bool) async throws {
        await hosts.set { ($0.qemuVersions[n1.name], $0.qemuVersions[n2.name]) = ("11.1.4", hasDestination ? "10.0.13" : "11.1.4") }
        try await log.commit(.pauseNode(node: n3.id, drain: true, reason: "Maintenance."))
        await coordinator.drainNodes()
        #expect(await hosts.actions == (hasDestination ? [.migrate(web, to: n2.name, .live)] : []))
        #expect(await log.notes.contains { $0.cause?.contains("apus vm start web --on n1") == true } != hasDestination)
    }

    @Test("an update does not wait for a failback that the new version rejects", arguments: ["10.0.13", "11.1.4"])
    func failback(version: String) async {
        var state = await log.state
        state.machines[web]?.isReturning = true
        state.machines[web]?.drainedFrom = n2.id
        await hosts.set { $0.qemuVersions[n2.name] = version }
        #expect(await coordinator.awaitsFailback(state) == (version == "10.0.13"))
    }
}
