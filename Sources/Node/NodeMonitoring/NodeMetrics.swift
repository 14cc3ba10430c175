import ClusterAPI
import ClusterModel
import DataPath
import NodeStorage

/// What a node tells Prometheus, as values.
struct NodeMetrics {
    var node: NodeName
    var version: String
    /// Whether this node's partition may run machines; nil on a standalone node.
    var isOpen: Bool?
    /// Whether this node keeps its VMs running without quorum; nil on a standalone node.
    var isIsolated: Bool?
    /// nil before anything was measured.
    var load: LoadAccount?
    /// Those that this node answers for.
    var machines: [VMStatus] = []
    /// The replicated VMs that this node owns.
    var replicas: [ReplicaStatus] = []
    /// nil until a data path has reported.
    var dataPath: DataPathStatus?
    /// What volumes are called.
    var volumes: [DiskID: String] = [:]
    /// The health and free space of the Ceph pools and file systems below the volumes.
    var backends: [DiskID: BackendCondition] = [:]
    var backendAvailableBytes: [DiskID: UInt64] = [:]
    /// Migrations that left this node and ended, since the service started.
    var migrations: [MigrationOutcome: Int] = [:]
    var lastBlackoutMilliseconds: Double?
    /// Whether new VMs run under KVM; nil if unknown.
    var isKVMWorking: Bool?
    /// Set on one node alone.
    var cluster: Cluster?

    /// What concerns no node more than another.
    struct Cluster {
        var report: ClusterStatusReport?
        /// By the configuration: whether each is to run.
        var machines: [VMName: DesiredState] = [:]
        /// When machines were as their newest backup by a plan has them; of those that belong to one and have none: 1970.
        var backups: [VMName: WallTime] = [:]
        /// nil while they cannot be read.
        var disks: [SharedDiskStatus]?
        var rehearsals: [RehearsalRecord] = []
        /// The time since ``disks`` were read.
        var diskAge = Duration.zero
    }

    var page: MetricsPage {
        var text = MetricsText()
        addNode(to: &text)
        addMachines(to: &text)
        addUsage(to: &text)
        addGuests(to: &text)
        addDataPath(to: &text)
        addBackends(to: &text)
        addMigrations(to: &text)
        addReplication(to: &text)
        if let cluster { cluster.add(to: &text) }
        return text.page
    }

    private func addNode(to text: inout MetricsText) {
        let name = node.rawValue
        text.add(.gauge, "apus_node_info", "Apus version of the node.", [(["node": name, "version": version], 1)])
        text.add(
            .gauge, "apus_cluster_open", "Whether the node is in a partition that has quorum and can run VMs.",
            isOpen.map { [(["node": name], $0 ? 1 : 0)] } ?? [])
        text.add(
            .gauge, "apus_node_isolated", "Whether the node has no quorum and keeps its VMs running.",
            isIsolated.map { [(["node": name], $0 ? 1 : 0)] } ?? [])
        text.add(
            .gauge, "apus_node_kvm_available", "Whether the node starts VMs under KVM: 0 if it emulates them or KVM has failed.",
            isKVMWorking.map { [(["node": name], $0 ? 1 : 0)] } ?? [])
        guard let last = load?.last else { return }
        text.add(
            .counter, "apus_node_cpu_seconds_total", "Total time of all CPUs of the host, by mode.",
            [("busy", last.processors.busy), ("idle", last.processors.idle)].map { mode, ticks in
                (["node": name, "mode": mode], Double(ticks) / KernelCounters.ticksPerSecond)
            })
        text.add(.gauge, "apus_node_memory_bytes", "Total memory of the host.", [(["node": name], Double(last.memoryBytes))])
        text.add(
            .gauge, "apus_node_memory_available_bytes", "Host memory available for new VMs.",
            [(["node": name], Double(last.memoryAvailableBytes))])
    }

    private func addMachines(to text: inout MetricsText) {
        text.add(
            .gauge, "apus_machine_state", "State of a VM, reported by its owner: 1 for the current state.",
            machines.map {
                (["machine": $0.machine.name.rawValue, "owner": $0.owner?.rawValue ?? "", "state": $0.state.rawValue], 1)
            })
        text.add(
            .gauge, "apus_machine_vcpus", "Number of vCPUs of a VM.",
            machines.map { (["machine": $0.machine.name.rawValue], Double($0.machine.definition.vcpus)) })
        text.add(
            .gauge, "apus_machine_memory_bytes", "Configured memory of a VM.",
            machines.map { (["machine": $0.machine.name.rawValue], Double($0.machine.definition.memoryMiB) * 1_048_576) })
        var (assigned, demand): ([(MetricsText.Labels, Double)], [(MetricsText.Labels, Double)]) = ([], [])
        for status in machines {
            guard let memory = status.dynamicMemory else { continue }
            assigned.append((["machine": status.machine.name.rawValue], Double(memory.assignedMiB) * 1_048_576))
            if let size = memory.demandMiB { demand.append((["machine": status.machine.name.rawValue], Double(size) * 1_048_576)) }
        }
        text.add(.gauge, "apus_machine_memory_assigned_bytes", "Memory that a VM with dynamic memory may use.", assigned)
        text.add(.gauge, "apus_machine_memory_demand_bytes", "Memory that a VM with dynamic memory needs.", demand)
    }

    private func addGuests(to text: inout MetricsText) {
        var memory: [(MetricsText.Labels, Double)] = []
        var fileSystems: [(labels: MetricsText.Labels, usage: GuestFileSystem)] = []
        for status in machines {
            let name = status.machine.name.rawValue
            if let used = status.guest?.memory?.usedBytes { memory.append((["machine": name], Double(used))) }
            for entry in status.guest?.fileSystems ?? [] { fileSystems.append((["machine": name, "mountpoint": entry.mountPoint], entry)) }
        }
        text.add(.gauge, "apus_machine_guest_memory_used_bytes", "Memory in use inside a guest, without caches.", memory)
        text.add(
            .gauge, "apus_machine_guest_filesystem_used_bytes", "Used space of a file system inside a guest.",
            fileSystems.map { ($0.labels, Double($0.usage.usedBytes)) })
        text.add(
            .gauge, "apus_machine_guest_filesystem_size_bytes", "Capacity of a file system inside a guest.",
            fileSystems.map { ($0.labels, Double($0.usage.totalBytes)) })
    }

    private static let usage: [(UsageCounts.Figure, name: String, help: String)] = [
        (.processorTicks, "cpu_seconds_total", "CPU time used by the QEMU process of a VM on this node."),
        (.receivedBytes, "network_receive_bytes_total", "Bytes received by the network adapters of a VM."),
        (.sentBytes, "network_transmit_bytes_total", "Bytes sent by the network adapters of a VM."),
        (.reads, "disk_reads_completed_total", "Completed read requests on the disks of a VM."),
        (.readBytes, "disk_read_bytes_total", "Bytes read from the disks of a VM."),
        (.writes, "disk_writes_completed_total", "Completed write requests on the disks of a VM."),
        (.writtenBytes, "disk_written_bytes_total", "Bytes written to the disks of a VM."),
    ]

    private func addUsage(to text: inout MetricsText) {
        let used = (load?.machines ?? [:]).sorted { $0.key < $1.key }
        text.add(
            .gauge, "apus_machine_memory_resident_bytes", "Resident host memory of the QEMU process of a VM.",
            used.map { (["machine": $0.key.rawValue], Double($0.value.residentBytes)) })
        for (figure, name, help) in Self.usage {
            let unit = figure == .processorTicks ? KernelCounters.ticksPerSecond : 1
            text.add(
                .counter, "apus_machine_\(name)", help,
                used.compactMap { machine, use in
                    use.counts.totals[figure].map { (["machine": machine.rawValue], Double($0) / unit) }
                })
        }
    }

    private func addDataPath(to text: inout MetricsText) {
        guard let dataPath else { return }
        text.add(
            .gauge, "apus_node_san_connected", "Whether the node has a session to the SAN.",
            [(["node": node.rawValue], dataPath.session == 0 ? 0 : 1)])
        let used = dataPath.disks.filter { $0.openCount > 0 }
        func labels(_ disk: DataPathStatus.Disk) -> MetricsText.Labels {
            ["node": node.rawValue, "disk": disk.disk.rawValue, "volume": volumes[disk.disk] ?? ""]
        }
        text.add(
            .gauge, "apus_disk_oldest_request_seconds", "Age of the oldest pending request from the VMs of this node to a shared disk.",
            used.map { (labels($0), Double($0.oldestMilliseconds ?? 0) / 1_000) })
        text.add(
            .gauge, "apus_disk_fenced", "Whether this node is fenced from a shared disk that its VMs use.",
            used.map { (labels($0), $0.state == .refused ? 1 : 0) })
    }

    private func addBackends(to text: inout MetricsText) {
        var problems: [(MetricsText.Labels, Double)] = []
        var space: [(MetricsText.Labels, Double)] = []
        for (disk, condition) in backends.sorted(by: { $0.key < $1.key }) {
            guard let volume = volumes[disk] else { continue }
            if let bytes = backendAvailableBytes[disk] { space.append((["node": node.rawValue, "volume": volume], Double(bytes))) }
            for kind in BackendProblem.Kind.allCases {
                let isPresent = condition.problems.contains { $0.kind == kind }
                problems.append((["node": node.rawValue, "volume": volume, "kind": kind.rawValue], isPresent ? 1 : 0))
            }
        }
        text.add(.gauge, "apus_disk_backend_problem", "Whether the Ceph pool or file system of a volume has a known problem.", problems)
        text.add(.gauge, "apus_disk_backend_available_bytes", "Free space in the Ceph pool or file system of a volume.", space)
    }

    private func addReplication(to text: inout MetricsText) {
        func add(_ kind: MetricsText.Kind, _ name: String, _ help: String, _ value: (ReplicaStatus) -> Double?) {
            let samples = replicas.filter { $0.health != .inactive }.compactMap { vm -> (MetricsText.Labels, Double)? in
                value(vm).map { (["machine": vm.name.rawValue, "peer": vm.site, "role": vm.role.rawValue], $0) }
            }
            text.add(kind, "apus_replication_" + name, help, samples)
        }
        add(.gauge, "lag_seconds", "Age of the newest recovery point of a VM.") { $0.lagSeconds }
        add(.gauge, "interval_seconds", "Configured replication interval of a VM.") { Double($0.settings.intervalSeconds) }
        add(.gauge, "late", "Whether the replication of a VM exceeds its lag limit.") { $0.health == .late ? 1 : 0 }
        add(.gauge, "stale", "Whether the other site no longer updates a replica.") { $0.isStale == true ? 1 : 0 }
        add(.gauge, "uncommitted", "Whether the failover of a VM awaits a commit.") { $0.uncommittedFailover == nil ? 0 : 1 }
        add(.gauge, "recovery_points", "Number of recovery points of a replica.") { $0.pointCount.map { Double($0) } }
        add(.gauge, "freeze_failed", "Whether the last freeze of a VM for a recovery point failed.") { vm in
            vm.progress.map { $0.freezeProblem == nil ? 0 : 1 }
        }
        add(.counter, "cycles_total", "Completed replication cycles of a VM.") { $0.progress.map { Double($0.cycles) } }
        add(.counter, "changed_bytes_total", "Size of the changed blocks of a VM.") { $0.progress.map { Double($0.changedBytes) } }
        add(.counter, "sent_bytes_total", "Bytes sent for a VM, after compression.") { $0.progress.map { Double($0.sentBytes) } }
    }

    private func addMigrations(to text: inout MetricsText) {
        text.add(
            .counter, "apus_migrations_total", "Outgoing migrations of this node, by outcome.",
            MigrationOutcome.allCases.map { outcome -> (MetricsText.Labels, Double) in
                (["node": node.rawValue, "outcome": outcome.rawValue], Double(migrations[outcome] ?? 0))
            })
        guard let lastBlackoutMilliseconds else { return }
        text.add(
            .gauge, "apus_migration_last_blackout_seconds", "Downtime (blackout) of the last outgoing migration of this node.",
            [(["node": node.rawValue], lastBlackoutMilliseconds / 1_000)])
    }
}

extension NodeMetrics.Cluster {
    fileprivate func add(to text: inout MetricsText) {
        if let report {
            addVotes(of: report, to: &text)
            addNodes(of: report, to: &text)
            if let protection = report.protection { add(protection, of: report.cluster, to: &text) }
        }
        text.add(
            .gauge, "apus_machine_should_run", "Whether the desired state of a VM is running.",
            machines.sorted { $0.key < $1.key }.map { (["machine": $0.key.rawValue], $0.value == .running ? 1 : 0) })
        text.add(
            .gauge, "apus_machine_last_backup_timestamp_seconds",
            "Unix time of the newest backup of a VM in a backup plan, or 0 if the VM has no backup.",
            backups.sorted { $0.key < $1.key }.map { (["machine": $0.key.rawValue], Double($0.value.rawValue) / 1_000) })
        addDisks(to: &text)
        addRehearsals(to: &text)
    }

    private func addRehearsals(to text: inout MetricsText) {
        func add(_ name: String, _ help: String, _ value: (RehearsalRecord) -> Int?) {
            let samples = rehearsals.compactMap { record -> (MetricsText.Labels, Double)? in
                value(record).map { (["rehearsal": record.schedule.name.rawValue], Double($0)) }
            }
            text.add(.gauge, "apus_rehearsal_" + name, help, samples)
        }
        func addForVMs(_ name: String, _ help: String, _ value: (RehearsedVM) -> Int?) {
            let samples = rehearsals.flatMap { record in
                (record.result?.vms ?? []).compactMap { vm -> (MetricsText.Labels, Double)? in
                    value(vm).map { (["rehearsal": record.schedule.name.rawValue, "machine": vm.name.rawValue], Double($0)) }
                }
            }
            text.add(.gauge, "apus_rehearsal_machine_" + name, help, samples)
        }
        add("passed", "Whether the last completed rehearsal passed.") { $0.result.map { $0.problem == nil ? 1 : 0 } }
        add("overdue", "Whether a scheduled rehearsal is overdue.") { $0.isOverdue ? 1 : 0 }
        add("timestamp_seconds", "Unix time of the last result of a rehearsal.") { $0.completedAt.map { Int($0.rawValue / 1_000) } }
        add("recovery_seconds", "Time until all VMs of the last rehearsal were ready.") { $0.result?.recoverySeconds }
        addForVMs("verified", "Whether the guest responded in the last rehearsal.") { $0.recoverySeconds == nil ? 0 : 1 }
        addForVMs("recovery_seconds", "Time until the guest responded in the last rehearsal.") { $0.recoverySeconds }
    }

    private func add(_ protection: ProtectionReport, of cluster: String, to text: inout MetricsText) {
        text.add(
            .gauge, "apus_cluster_protection", "Protection verdict: 0 for OK, 1 for warning, 2 for critical, 3 for unknown.",
            [(["cluster": cluster], Double(protection.verdict.exitCode))])
        text.add(
            .gauge, "apus_cluster_protection_problems", "Number of problems in `apus cluster protection`.",
            ProtectionProblem.Kind.allCases.map { kind in (["kind": kind.rawValue], Double(protection.problems.count { $0.kind == kind })) }
        )
        var samples: [(MetricsText.Labels, Double)] = []
        for vm in protection.machines {
            for (kind, status) in [("failover", vm.failover), ("backup", vm.backup), ("replica", vm.replica)] where status.state != .off {
                samples.append((["machine": vm.name.rawValue, "kind": kind], status.state == .protected ? 1 : 0))
            }
        }
        text.add(.gauge, "apus_machine_protected", "Whether a configured protection of a VM is known to work.", samples)
    }

    private func addVotes(of report: ClusterStatusReport, to text: inout MetricsText) {
        let labels: MetricsText.Labels = ["cluster": report.cluster]
        text.add(
            .gauge, "apus_cluster_votes_present", "Current votes of the online nodes and the witness.",
            [(labels, Double(report.votesPresent))])
        text.add(.gauge, "apus_cluster_votes_needed", "Votes required for quorum.", [(labels, Double(report.votesNeeded))])
        text.add(.gauge, "apus_cluster_votes_configured", "Total configured votes.", [(labels, Double(report.votesTotal))])
        text.add(
            .gauge, "apus_cluster_warnings", "Number of warnings in `apus cluster status`.", [(labels, Double(report.warnings.count))])
    }

    private func addNodes(of report: ClusterStatusReport, to text: inout MetricsText) {
        text.add(
            .gauge, "apus_node_up", "Whether a node is online in the cluster.",
            report.nodes.map { (["node": $0.name.rawValue], $0.isPresent ? 1 : 0) })
        text.add(
            .gauge, "apus_node_state", "Cluster state of a node: 1 for the current state.",
            report.nodes.map { (["node": $0.name.rawValue, "state": $0.state.rawValue], 1) })
        text.add(
            .gauge, "apus_node_machines", "Number of VMs that a node owns, running or not.",
            report.nodes.map { (["node": $0.name.rawValue], Double($0.machines)) })
        guard let shortages = report.shortages else { return }
        let counts = Dictionary(shortages.map { ($0.node, $0.count) }) { $1 }
        text.add(
            .gauge, "apus_node_loss_stranded_machines",
            "Number of VMs that the other nodes lack the capacity to restart if this node fails.",
            report.nodes.map { (["node": $0.name.rawValue], Double(counts[$0.name] ?? 0)) })
    }

    private func addDisks(to text: inout MetricsText) {
        let disks = disks ?? []
        func labels(_ disk: SharedDiskStatus) -> MetricsText.Labels { ["disk": disk.id.rawValue, "volume": disk.content.volume ?? ""] }
        text.add(.gauge, "apus_disk_size_bytes", "Size of a shared disk.", disks.map { (labels($0), Double($0.byteCount)) })
        text.add(
            .gauge, "apus_disk_free_bytes", "Unallocated space on a volume.",
            disks.compactMap { disk in disk.freeByteCount.map { (labels(disk), Double($0)) } })
        text.add(
            .gauge, "apus_disk_allocated_bytes", "Space on a volume that VMs and images occupy.",
            disks.compactMap { disk in disk.allocatedByteCount.map { (labels(disk), Double($0)) } })
        text.add(
            .gauge, "apus_disk_provisioned_bytes", "Space on a volume that would be allocated if all thin disks were full.",
            disks.compactMap { disk in disk.provisionedByteCount.map { (labels(disk), Double($0)) } })
        text.add(
            .gauge, "apus_disk_status_age_seconds", "Age of the other metrics of a shared disk. It keeps rising while the disk hangs.",
            disks.map { (labels($0), Double(Int(diskAge.components.seconds) + ($0.ageSeconds ?? 0))) })
        text.add(
            .gauge, "apus_disk_extents", "Allocated extents of a volume.",
            disks.filter { $0.extentLimit != nil }.map { (labels($0), Double($0.extents.count)) })
        text.add(
            .gauge, "apus_disk_extents_limit", "Maximum number of extents of a volume.",
            disks.compactMap { disk in disk.extentLimit.map { (labels(disk), Double($0)) } })
    }
}
