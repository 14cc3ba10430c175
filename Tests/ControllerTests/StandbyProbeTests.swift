import ClusterAPI
import ClusterModel
import ClusterRules
import Foundation
import NodeContext
import SharedDisks
import TestSupport
import Testing

@testable import NodeHost
@testable import NodeStorage
@testable import VMRuntime

@Suite("Probes of a standby node", .timeLimit(.minutes(2)))
struct StandbyProbeTests {
    @Test("A write-protected volume blocks starts at once, and another failure counts when it repeats")
    func writeHistory() {
        var history = WriteProbe.History()
        let now = ContinuousClock.now
        func severity(after outcome: WriteTestSector.Outcome) -> NodeFault.Severity? {
            history.record(outcome)
            return history.fault(ofVolume: "data", at: now)?.severity
        }
        let conflict = WriteTestSector.Outcome.failed(.reservationConflict(disk: "naa.1", command: "WRITE(16)"))
        let outcomes = [conflict, .written, conflict, .written, conflict, conflict, .writeProtected, .outOfSpace, .otherContent, .written]
        #expect(outcomes.map(severity) == [.unknown, nil, nil, nil, nil, .degraded, .blocking, .degraded, .degraded, nil])
        history.startedAt = now
        #expect(history.fault(ofVolume: "data", at: now + .seconds(19)) == nil)
        #expect(history.fault(ofVolume: "data", at: now + .seconds(20))?.severity == .degraded)
    }

    @Test("A bridge that has lost its uplink is told apart from one that never had any")
    func bridges() {
        let inspector = BridgeInspector()
        func fault(isUp: Bool = true, _ uplinks: [BridgeInspector.Bridge.Uplink], host: [String] = ["eno1"]) -> BridgeFault? {
            inspector.faults(of: ["br0": BridgeInspector.Bridge(isUp: isUp, uplinks: uplinks)], exists: host.contains)?["br0"]
        }
        let working = BridgeInspector.Bridge.Uplink(name: "eno1", hasCarrier: true, isForwarding: true)
        let blocked = BridgeInspector.Bridge.Uplink(name: "eno2", hasCarrier: true, isForwarding: false)
        #expect(fault([]) == BridgeFault(.noUplink))
        #expect(fault([blocked]) == BridgeFault(.blocked))
        #expect(fault([working, blocked]) == nil)
        #expect(fault(isUp: false, [working]) == BridgeFault(.down))
        #expect(fault([]) == BridgeFault(.detached, uplink: "eno1"))
        #expect(fault([], host: []) == BridgeFault(.noUplink))
    }

    @Test("A trial runs after a minute, then every five minutes, sooner after a failure, and at once after a QEMU update")
    func trialSchedule() {
        let start = ContinuousClock.now
        let fault = NodeFault(.blocking, "cannot provide a display", remedy: "Reinstall seabios.")
        var schedule = TrialSchedule()
        func due(at second: Int, revision: String? = "1", among needed: Set<HostFacility> = [.qemu, .display]) -> Set<HostFacility> {
            schedule.due(among: needed, revision: revision, at: start + .seconds(second))
        }
        schedule.start(revision: "1", at: start)
        #expect(due(at: 59).isEmpty)
        #expect(due(at: 60) == [.qemu, .display])
        schedule.record(nil, of: .qemu, at: start + .seconds(60))
        schedule.record(fault, of: .display, at: start + .seconds(60))
        #expect(due(at: 69).isEmpty)
        #expect(due(at: 70) == [.display])
        #expect(schedule.fault(of: .display) == fault)
        #expect(due(at: 359, among: [.qemu]).isEmpty)
        #expect(schedule.fault(of: .display) == nil)
        #expect(due(at: 360, among: [.qemu]) == [.qemu])

        schedule.record(fault, of: .qemu, at: start + .seconds(360))
        schedule.record(nil, of: .qemu, at: start + .seconds(370))
        #expect(schedule.fault(of: .qemu) == nil)
        #expect(due(at: 371, revision: nil, among: [.qemu]).isEmpty)
        #expect(due(at: 372, revision: "2", among: [.qemu]) == [.qemu])
        schedule.record(nil, of: .qemu, at: start + .seconds(372))
        #expect(due(at: 373, revision: "2", among: [.qemu]).isEmpty)
    }

    @Test("A failed fence device stays failed after a restart, and in its own cluster only")
    func fenceDevices() async throws {
        let directory = try TemporaryPath.directory("fence", in: "/tmp")
        var state = try await MemoryLog(clock: TestClock()).state
        state.nodes[n2.id]?.fenceDevice = FenceDevice(agent: "fence_ipmilan", options: [:])
        let node = try #require(state.nodes[n2.id])
        func restart() -> FenceDeviceResults { FenceDeviceResults(directory: directory.path, logger: silentLogger) }
        func result(in state: ClusterState) -> Bool? { restart().update(in: state) { $0.result(for: node, isPrimary: true, at: $1) } }
        #expect(result(in: state) == nil)
        restart().record(false, for: node, in: state)
        var other = state
        other.identity = ClusterIdentity(id: UUID(), name: ClusterName(unchecked: "other"), createdAt: WallTime(milliseconds: 0))
        #expect(result(in: other) == nil)
        #expect(result(in: state) == false)
        restart().record(true, for: node, in: state)
        #expect(result(in: state) == nil)

        let file = URL(filePath: directory.path + "/fence-devices.json")
        try Data(#"{"version":1,"cluster":"\#(try #require(state.identity).id)","failed":[2]}"#.utf8).write(to: file)
        #expect(result(in: state) == false)
        try Data("damaged".utf8).write(to: file)
        #expect(result(in: state) == false)
    }
}

extension VMControllerTests {
    @Test("an unmet requirement never rejects a start, but explains its failure or becomes a warning")
    func unmetRequirement() async throws {
        try await withRunningVM { rig, _ in
            try await rig.controller.stop(force: true)
            var condition = NodeCondition()
            condition.volumes = [VolumeCondition(disk: volume, label: "data", access: .registered)]
            condition.volumes[0].writeFault = NodeFault(.blocking, "cannot write to the volume data", remedy: "Map it read-write.")
            rig.controller.environment.condition.attach { [condition] _ in condition }
            _ = try await rig.controller.ownFacts()
            let explanation = "n1 cannot write to the volume data. Map it read-write."

            await rig.node.setDuringLaunch { throw APIError(.failed, "QEMU exited.") }
            await #expect { try await rig.controller.start() } throws: { ($0 as? APIError)?.message == "QEMU exited. " + explanation }
            await rig.node.setDuringLaunch {}
            #expect(try await rig.controller.start())
            let warnings = rig.controller.environment.pendingEvents.all.filter { $0.sentence?.hasSuffix(explanation) == true }
            #expect(warnings.map(\.severity) == [.warning])
        }
    }

    @Test("an automatic start leaves a node with a read-only volume only if another node can run the VM")
    func startElsewhere() async throws {
        try await withController { rig in
            func condition(_ severity: NodeFault.Severity) -> NodeCondition {
                var condition = NodeCondition()
                condition.volumes = [VolumeCondition(disk: volume, label: "data", access: .registered)]
                condition.volumes[0].writeFault = NodeFault(severity, "cannot write to the volume data", remedy: "Map it read-write.")
                return condition
            }
            func probe(finds severity: NodeFault.Severity) {
                let found = condition(severity)
                rig.controller.environment.condition.attach { _ in found }
            }
            func reason(beside other: NodeFacts) async -> String? { await rig.controller.reasonToStartElsewhere { _ in [n2.id: other] } }
            let healthy = await MemoryHosts(log: rig.log, clock: rig.clock).facts(of: n2.name)
            var (readOnly, full) = (healthy, healthy)
            readOnly.condition = condition(.blocking)
            full.memoryAvailableMiB = 0

            probe(finds: .blocking)
            _ = try await rig.controller.ownFacts()
            #expect(await reason(beside: healthy) == "n1 cannot write to the volume data. Map it read-write.")
            #expect(await reason(beside: readOnly) == nil)
            #expect(await reason(beside: full) == nil)
            // The last reported facts are now outdated.
            probe(finds: .degraded)
            #expect(await reason(beside: healthy) == nil)

            // This node has no peers, so the VM starts here.
            probe(finds: .blocking)
            _ = try await rig.controller.ownFacts()
            _ = try await rig.boot()
        }
    }

    @Test("the repository of a restore is unknown until its test, degraded while it does not open, and forgotten after the restore")
    func restoreSource() async throws {
        try await withController { rig in
            let probe = RestoreSourceProbe(environment: rig.controller.environment)
            let (location, start) = ("/mnt/nas", ContinuousClock.now)
            let later = start + .seconds(3_600)
            func severity() async -> NodeFault.Severity? { await probe.faults(of: [location])?[location]?.severity }
            #expect(await severity() == .unknown)
            await probe.testSources(dueAt: start) { _ in true }
            #expect(await severity() == .unknown)
            // The cluster has no key for the repository.
            await probe.testSources(dueAt: later) { await probe.canOpen($0) }
            #expect(await severity() == .degraded)
            await probe.testSources(dueAt: start + .seconds(59)) { _ in true }
            #expect(await severity() == .degraded)
            await probe.testSources(dueAt: later) { _ in true }
            #expect(await severity() == nil)
            #expect(await probe.faults(of: []) == nil)
            #expect(await severity() == .unknown)
        }
    }
}
