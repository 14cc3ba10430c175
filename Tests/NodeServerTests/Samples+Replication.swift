import ClusterAPI
import ClusterModel
import Foundation

extension Samples {
    /// The requests and replies of `apus replica rehearsal`.
    static var rehearsals: [any Described] {
        let schedule = RehearsalSchedule(name: RehearsalName(unchecked: "weekly"), timeZone: "Europe/Berlin")
        var record = RehearsalRecord(schedule: schedule, changedAt: WallTime(moment))
        record.result = RehearsalResult(
            id: id, vms: [RehearsedVM(name: machine.name, dataLossSeconds: 12, recoverySeconds: 41)], copySeconds: 90)
        record.completedAt = WallTime(moment)
        let status = RehearsalStatus(record, run: nil)
        return [schedule, status, [status]]
    }

    /// The requests and replies of `apus replica add`, `remove`, `list`, `points` and `sync`.
    static var replication: [any Described] {
        let (settings, tag) = (ReplicationSettings(bytesPerSecond: 6_250_000), MachineTag(unchecked: "shop"))
        var vm = ClusterMachine(machine: machine, owner: fenceOrder.node, epoch: 1, desired: .running)
        vm.replication = ReplicationState(site: id, role: .primary, generation: 1, settings: settings)
        var status = ReplicaStatus(vm, in: ClusterState())
        status?.site = "dr"
        status?.health = .ok
        status?.lagSeconds = 12.5
        status?.progress = ReplicationProgress()
        status?.siteFailover = ProtectionStatus(.protected, destination: n1)
        var inspected = siteFailover
        inspected.details = RecoveryPointDetails(definition: definition)
        let statuses: [ReplicaStatus] = status.map { [$0] } ?? []
        let point = UUID(uuid: (1, 0, 0, 0, 0, 0, 0x40, 0, 0x80, 0, 0, 0, 0, 0, 0, 1))
        return [
            inspected, statuses, [ReplicationRuleStatus(ReplicationRule(tag: tag, site: id, settings: settings), in: ClusterState())],
            AddReplicasRequest(selection: VMSelection(tag: tag), site: SiteName(unchecked: "dr"), options: .init(intervalSeconds: 60)),
            RemoveReplicasRequest(selection: VMSelection(names: [machine.name]), deletesReplicas: true),
            [RecoveryPoint(id: point, capturedAt: moment, receivedAt: moment, isPinned: true)],
            ReplicaSyncResult(point: point, capturedAt: moment, changedBytes: 65_536, sentBytes: 1_024),
        ]
    }
}
