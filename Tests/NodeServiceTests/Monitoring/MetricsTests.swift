import ClusterAPI
import ClusterModel
import DataPath
import Foundation
import TestSupport
import Testing

@testable import NodeMonitoring

@Suite("What Prometheus is told")
struct MetricsTests {
    private static let web = VMName(unchecked: "web")
    private static let disk = DiskID("t10.ACME \"fast\\1\"")

    /// A coordinator with one machine, and with everything to tell.
    private static func metrics() throws -> NodeMetrics {
        let n1 = Measured.node
        let id = try #require(NodeID(rawValue: 1))
        var metrics = NodeMetrics(node: n1, version: "1.2.3", isOpen: true, isIsolated: false)
        metrics.isKVMWorking = true
        metrics.load = LoadAccount(
            of: n1,
            Measured.sample(
                after: 0, busy: 150, idle: 300, [Measured.machine(ticks: 250, [(.receivedBytes, "tap", 7), (.readBytes, "root", 1 << 50)])])
        )
        let machine = VirtualMachine.sample(Measured.definition("web"), on: disk)
        metrics.machines = [VMStatus(machine: machine, state: .ioError, owner: n1, epoch: 1)]
        var entry = ClusterMachine(machine: machine, owner: id, epoch: 1, desired: .running)
        entry.replication = ReplicationState(site: UUID(), role: .primary, generation: 1, settings: ReplicationSettings())
        var replica = try #require(ReplicaStatus(entry, in: ClusterState()))
        (replica.site, replica.lagSeconds, replica.pointCount, replica.progress) = ("dr", 12.5, 3, ReplicationProgress())
        metrics.replicas = [replica]
        var dataPath = DataPathStatus()
        dataPath.session = 7
        dataPath.disks = [
            .init(disk: disk, state: .served, openCount: 1, oldestMilliseconds: 1_500),
            .init(disk: DiskID("unused"), state: .held, openCount: 0, oldestMilliseconds: nil),
        ]
        metrics.dataPath = dataPath
        metrics.volumes = [disk: "csv1"]
        metrics.backends = [disk: BackendCondition(problems: [BackendProblem(.nearlyFull, "", remedy: "")])]
        metrics.backendAvailableBytes = [disk: 4_096]
        metrics.migrations = [.completed: 3]
        metrics.lastBlackoutMilliseconds = 41.5
        var report = ClusterStatusReport(
            cluster: "prod", node: n1, isOpen: true, configuration: "", leader: n1, model: .nodeMajority, isModelAutomatic: true,
            isDynamic: true, secondsUntilStop: 60, votesPresent: 2, votesNeeded: 2, votesTotal: 3, tolerance: "", warnings: ["It is hot."],
            nodes: [.init(name: n1, id: id, state: .paused, votes: 1, isPresent: true, isCoordinator: true, machines: 1)], witness: nil,
            index: 1)
        let vm = VMProtection(name: web, failover: .init(.unknown), backup: .init(.protected), replica: .init(.off))
        report.protection = ProtectionReport(problems: [.init(.node, .unknown, "n2 does not respond.", remedy: "")], machines: [vm])
        report.shortages = [NodeShortage(node: n1, machines: [web], count: 1)]
        metrics.cluster = .init(
            report: report, machines: [web: .running],
            disks: [
                SharedDiskStatus(
                    id: disk, lun: 1, vendor: "", product: "", serial: "", byteCount: 10 << 30, blockByteCount: 512,
                    content: .clusterSharedVolume(id: UUID(), label: "csv1"), freeByteCount: 1 << 30, extents: []),
                SharedDiskStatus(
                    id: DiskID("raw"), lun: 2, vendor: "", product: "", serial: "", byteCount: 512, blockByteCount: 512, content: .empty,
                    freeByteCount: nil, extents: []),
            ])
        metrics.cluster?.disks?[0].allocatedByteCount = 9 << 30
        metrics.cluster?.disks?[0].provisionedByteCount = 20 << 30
        var rehearsal = RehearsalRecord(schedule: .init(name: RehearsalName(unchecked: "weekly")), changedAt: WallTime(milliseconds: 0))
        rehearsal.result = RehearsalResult(id: UUID(), vms: [RehearsedVM(name: web, recoverySeconds: 41)], copySeconds: 9)
        rehearsal.completedAt = WallTime(milliseconds: 90_000)
        metrics.cluster?.rehearsals = [rehearsal]
        metrics.cluster?.backups = [web: WallTime(milliseconds: 90_500)]
        metrics.cluster?.disks?[0].extentLimit = VolumeLimits.extentCount
        return metrics
    }

    @Test("A mount point from a guest cannot end its label")
    func combiningMark() {
        var text = MetricsText()
        text.add(.gauge, "apus_x", "X.", [(["mountpoint": "\"\u{301}\\\u{301}"], 1)])
        #expect(text.text.hasSuffix("apus_x{mountpoint=\"\\\"\u{301}\\\\\u{301}\"} 1\n"))
    }

    @Test("A coordinator's page is what Prometheus reads, with units, totals and states") func page() throws {
        let page = try MetricsReader(try Self.metrics().page.text)
        #expect(page["apus_node_cpu_seconds_total", ["node": "n1", "mode": "busy"]] == 1.5)
        #expect(page["apus_node_memory_available_bytes", ["node": "n1"]] == 400)
        #expect(page["apus_machine_state", ["machine": "web", "owner": "n1", "state": "io-error"]] == 1)
        #expect(page["apus_machine_cpu_seconds_total", ["machine": "web"]] == 2.5)
        #expect(page["apus_machine_disk_read_bytes_total", ["machine": "web"]] == Double(1 << 50))
        #expect(page["apus_disk_oldest_request_seconds", ["node": "n1", "disk": Self.disk.rawValue, "volume": "csv1"]] == 1.5)
        #expect(page["apus_migrations_total", ["node": "n1", "outcome": "completed"]] == 3)
        #expect(page["apus_migrations_total", ["node": "n1", "outcome": "lost"]] == 0)
        #expect(page["apus_migration_last_blackout_seconds", ["node": "n1"]] == 0.0415)
        #expect(page["apus_cluster_votes_present", ["cluster": "prod"]] == 2)
        #expect(page["apus_node_loss_stranded_machines", ["node": "n1"]] == 1)
        let protected = ["failover", "backup", "replica"].map {
            page["apus_machine_protected", ["machine": Self.web.rawValue, "kind": $0]]
        }
        #expect(protected == [0, 1, nil] && page["apus_cluster_protection_problems", ["kind": "node"]] == 1)
        #expect(page["apus_disk_free_bytes", ["disk": Self.disk.rawValue, "volume": "csv1"]] == Double(1 << 30))
        #expect(page["apus_disk_size_bytes", ["disk": "raw"]] == 512)
        #expect(page["apus_machine_last_backup_timestamp_seconds", ["machine": "web"]] == 90.5)
        #expect(page["apus_rehearsal_machine_recovery_seconds", ["rehearsal": "weekly", "machine": "web"]] == 41)
        #expect(page["apus_replication_lag_seconds", ["machine": "web", "peer": "dr", "role": "primary"]] == 12.5)
        #expect(page["apus_disk_backend_problem", ["node": "n1", "volume": "csv1", "kind": "nearly-full"]] == 1)
        #expect(page["apus_disk_backend_problem", ["node": "n1", "volume": "csv1", "kind": "full"]] == 0)
        #expect(page["apus_disk_backend_available_bytes", ["node": "n1", "volume": "csv1"]] == 4_096)
        #expect(page.kinds["apus_disk_oldest_request_seconds"] == "gauge")
        #expect(!page.values.keys.contains { $0.labels["disk"] == "unused" })
    }

    @Test("What is not known is left out, and not zero") func unknown() throws {
        let page = try MetricsReader(NodeMetrics(node: Measured.node, version: "1.2.3").page.text)
        #expect(Set(page.kinds.keys) == ["apus_node_info", "apus_migrations_total"])
        var metrics = try Self.metrics()
        metrics.cluster = nil
        let own = try MetricsReader(metrics.page.text)
        #expect(own["apus_cluster_open", ["node": "n1"]] == 1)
        #expect(own["apus_node_isolated", ["node": "n1"]] == 0)
        #expect(!own.kinds.keys.contains { $0.hasPrefix("apus_cluster_votes") || $0 == "apus_node_up" || $0 == "apus_disk_size_bytes" })
        // Nobody counts writes where nothing was told of them.
        #expect(own.kinds["apus_machine_disk_written_bytes_total"] == nil)
    }

    @Test("Text in labels stays text") func labels() throws {
        let nasty = "a\\b \"c\"\nd} 1,\\n"
        var text = MetricsText()
        text.add(.gauge, "apus_test", "A back\\slash\nand a line.", [(["text": nasty, "none": ""], 0.1), (["text": "é"], 1e300)])
        #expect(text.text.hasPrefix("# HELP apus_test A back\\\\slash\\nand a line.\n# TYPE apus_test gauge\n"))
        let page = try MetricsReader(text.text)
        #expect(page["apus_test", ["text": nasty]] == 0.1 && page["apus_test", ["text": "é"]] == 1e300)
    }

    /// The names of all metrics that there are.
    private static func allNames() throws -> Set<String> {
        var metrics = try metrics()
        var guest = GuestInfo()
        guest.memory = GuestMemoryUsage(usedBytes: 1, totalBytes: 2)
        guest.fileSystems = [GuestFileSystem(mountPoint: "/", type: "ext4", usedBytes: 1, totalBytes: 2)]
        metrics.machines[0].guest = guest
        metrics.machines[0].dynamicMemory = DynamicMemoryStatus(assignedMiB: 2, residentMiB: 2, demandMiB: 1, balloon: .working)
        let machine = Measured.machine("web", UsageCounts.Figure.allCases.map { ($0, "all", 1) })
        metrics.load = LoadAccount(of: Measured.node, Measured.sample(after: 0, [machine]))
        return Set(try MetricsReader(metrics.page.text).kinds.keys)
    }
    private static func document(_ path: String) throws -> String {
        let root = Checkout.url("Docs")
        return try String(contentsOf: root.appending(path: path), encoding: .utf8)
    }

    @Test(
        "Dashboard, alerts and manual speak of nothing that no node tells",
        arguments: ["monitoring/alerts.yml", "monitoring/alerts-test.yml", "monitoring/dashboard.json", "monitoring.md"])
    func documents(path: String) throws {
        let asked = Set(try Self.document(path).matches(of: /\bapus_[a-z_]+/).map { String($0.output) })
        let unknown = try asked.subtracting(Self.allNames())
        #expect(!asked.isEmpty && unknown.isEmpty, "\(unknown)")
    }

    @Test("The manual explains every metric") func manual() throws {
        let text = try Self.document("monitoring.md")
        let ends = text.matches(of: /`\.\.\.(_[a-z_]+)`/).map { String($0.output.1) }
        let missing = try Self.allNames().filter { name in !text.contains("`\(name)`") && !ends.contains { name.hasSuffix($0) } }
        #expect(missing.isEmpty, "\(missing)")
    }
}
