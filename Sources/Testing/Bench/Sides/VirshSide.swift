import ClusterModel
import Executors
import Foundation
import Lab
import QEMU

/// `virsh migrate --live` between two libvirtd in a lab like ours, with the guest's disk on the SAN. Without TLS, which is how libvirt moves
/// memory unless told otherwise, and with it.
struct VirshSide: Side {
    static let prefix = "bvirsh"
    /// The second lab of the controls.
    static let twinPrefix = "btwin"
    /// Reaps an exited QEMU at once, as systemd does on a real host. `virsh migrate` waits until the source's process is gone, and the
    /// init process of a container can take seconds to reap it.
    private static let subreaper = ["/usr/bin/tini", "-s", "--"]
    var name: String { "virsh \(version)\(usesTLS ? " --tls" : "")\(compression.map { ", \($0)" } ?? "")" }
    let version: String
    let lab: Lab
    private let hypervisor: Hypervisor
    private let guest: LabGuest
    private var disk: VirshDisk
    private let daemons: [RunningCommand]
    private var usesTLS = false
    /// A delay at the start of each measured migration, for the control that must come out behind.
    var plantedDelay: Duration?
    var isLossless: Bool { false }
    var identity = GuestIdentity()
    /// nil for libvirt's default, which is one uncompressed connection.
    var compression: Compression?

    /// Parallel connections with zstd, which need libvirt 9.4.
    struct Compression: Sendable, CustomStringConvertible {
        var connections: Int
        var level: Int

        var description: String { "\(connections) × zstd \(level)" }
        fileprivate var options: [String] {
            [
                "--parallel", "--parallel-connections", "\(connections)", "--compressed", "--comp-methods", "zstd", "--comp-zstd-level",
                "\(level)",
            ]
        }
    }

    /// The parts of a domain that depend on the acceleration.
    private struct Hypervisor {
        var domainType: String
        var emulator: String
        var features = ""
        /// Apus gives the disks an I/O thread on the same QEMU versions.
        var hasIOThread: Bool

        init(_ facts: NodeFacts, scripts: String) {
            hasIOThread = IOThread.isSupported(byQEMU: facts.qemuVersion)
            switch facts.acceleration {
            case .kvm: (domainType, emulator) = ("kvm", "/usr/bin/qemu-system-x86_64")
            case .tcg:
                // The same memory size and translation cache as Apus uses under TCG.
                (domainType, emulator) = ("qemu", scripts + "/qemu-tcg.sh")
                features = "<tcg><tb-cache unit='MiB'>256</tb-cache></tcg>"
            }
        }
    }

    /// Builds a lab of bare nodes and starts libvirtd on each. Returns when both have found out what their QEMU can do, which
    /// libvirt does only once.
    ///
    /// - Parameters:
    ///   - facts: Those of a node of Apus, with the same QEMU.
    ///   - system: The directory of another Debian release for the nodes.
    static func up(
        _ tools: LabTools, like facts: NodeFacts, storage: LabStorage = .iscsi, system: String? = nil, prefix: String = prefix
    ) async throws -> VirshSide {
        let scripts = (tools.scripts as NSString).deletingLastPathComponent + "/Bench"
        let (script, hypervisor) = (scripts + "/libvirt-node.sh", Hypervisor(facts, scripts: scripts))
        guard access(script, X_OK) == 0 else { throw BenchError("\(script) is missing. Run the benchmark from the source tree.") }
        for program in ["/usr/bin/virsh", "/usr/sbin/libvirtd", subreaper[0]] where access(program, X_OK) != 0 {
            throw BenchError("\(program) is missing; `make bench` installs it.")
        }
        let guest = try await LabGuest.build(tools)
        let lab = try await LabBuilder(LabDescription(prefix: prefix, storage: storage).using(system), tools: tools, nodes: .bare).up()
        try await makeAuthority(lab)
        let daemons = try lab.nodes.map { try $0.start(subreaper + [script, $0.address(on: .migration) ?? ""], seconds: 7_200) }
        for node in lab.nodes { try await waitForLibvirt(node, hypervisor) }
        let disk = try await VirshDisk(creatingIn: lab)
        if let secret = disk.secret { try await define(secret, in: lab) }
        let version = try await lab.node("n1").exec(["virsh", "--version"]).output.trimmingCharacters(in: .whitespacesAndNewlines)
        return VirshSide(version: version, lab: lab, hypervisor: hypervisor, guest: guest, disk: disk, daemons: daemons)
    }

    /// The same with the memory encrypted, and both sides' certificates checked, as ours are.
    var encrypted: VirshSide {
        var side = self
        side.usesTLS = true
        return side
    }

    /// Returns this side with an encrypted disk. The lab must have local storage, whose disk needs no other secret.
    func withLUKSDisk() async throws -> VirshSide {
        var side = self
        side.disk = try await VirshDisk(creatingLUKSFileIn: lab)
        if let secret = side.disk.secret { try await Self.define(secret, in: lab) }
        return side
    }

    /// One authority for both nodes; each makes its own certificate with it (`Bench/libvirt-node.sh`).
    private static func makeAuthority(_ lab: Lab) async throws {
        let (first, second) = (try lab.node("n1"), try lab.node("n2"))
        let words = "req -x509 -newkey rsa:2048 -nodes -days 30 -subj /CN=bench -keyout /run/apus/ca-key.pem -out /run/apus/ca-cert.pem"
        try await first.member.check(["openssl"] + words.split(separator: " ").map(String.init))
        for file in ["/ca-key.pem", "/ca-cert.pem"] {
            try FileManager.default.copyItem(atPath: first.runtimeFolder + file, toPath: second.runtimeFolder + file)
        }
    }

    private static func waitForLibvirt(_ node: LabNode, _ hypervisor: Hypervisor) async throws {
        let options = ["--machine", "q35", "--virttype", hypervisor.domainType, "--emulatorbin", hypervisor.emulator]
        var errors = ""
        var timeout: BenchError { BenchError("libvirtd on \(node.name) did not respond within 60 s: \(errors)") }
        try await poll(within: .seconds(60), every: .milliseconds(300), else: timeout) { () -> Bool in
            let result = try await node.exec(["virsh", "-q", "domcapabilities"] + options, seconds: 20)
            errors = result.errors
            return result.isSuccess
        }
    }

    /// libvirt stores the password or key of a disk separately from the domain.
    private static func define(_ secret: VirshDisk.Secret, in lab: Lab) async throws {
        let usage = "<secret ephemeral='yes'>\(secret.usage)</secret>"
        for node in lab.nodes {
            let (definition, value) = (node.runtimeFolder + "/secret.xml", node.runtimeFolder + "/secret")
            try usage.write(toFile: definition, atomically: true, encoding: .utf8)
            guard
                FileManager.default.createFile(
                    atPath: value, contents: Data(secret.base64.utf8), attributes: [.posixPermissions: 0o600])
            else { throw BenchError("\(value) cannot be written.") }
            try await virsh(node, ["secret-define", "/run/apus/secret.xml"])
            let uuid = try await virsh(node, ["secret-list"]).split(whereSeparator: \.isWhitespace).first.map(String.init) ?? ""
            try await virsh(node, ["secret-set-value", uuid, "--file", "/run/apus/secret"])
        }
    }

    /// Runs virsh on a node and insists on success.
    @discardableResult
    private static func virsh(_ node: LabNode, _ words: [String], seconds: Int = 30) async throws -> String {
        try await node.member.check(["virsh", "-q"] + words, seconds: seconds)
    }

    func boot(_ shape: GuestShape) async throws {
        let node = try lab.node("n1")
        try domain(shape).write(toFile: node.runtimeFolder + "/\(identity.name).xml", atomically: true, encoding: .utf8)
        let console = node.runtimeFolder + "/\(identity.name).log"
        try? FileManager.default.removeItem(atPath: console)
        try await Self.virsh(node, ["create", "/run/apus/\(identity.name).xml"])
        try await GuestConsole(console).wait(for: shape.readySign, seconds: 300)
    }

    private func migrateArguments(_ route: Route = Route(), isLive: Bool = true) throws -> [String] {
        let address = try lab.node(route.destination).address(on: .migration) ?? ""
        return ["migrate", identity.name, "qemu+tcp://\(route.destination)/system", "--migrateuri", "tcp://\(address)"]
            + (isLive ? ["--live"] : []) + (usesTLS ? ["--tls"] : [])
    }

    func scanMemory(_ route: Route) async throws {
        let source = try lab.node(route.source)
        // In MiB per second.
        let migration = try source.start(["virsh", "-q"] + migrateArguments(route) + ["--bandwidth", "1"], seconds: 60)
        try await waitUntil("the warm-up migration of libvirt sends memory") {
            let statistics = try await Self.virsh(source, ["domjobinfo", identity.name, "--rawstats"])
            return statistics.contains(#/memory_processed: *[1-9]/#)
        }
        try await Self.virsh(source, ["domjobabort", identity.name])
        guard try await !migration.result().isSuccess else { throw BenchError("The warm-up migration of libvirt was not cancelled.") }
    }

    func move(_ guest: GuestShape, _ route: Route) async throws -> Move {
        let source = try lab.node(route.source)
        try await Self.virsh(source, ["migrate-setmaxdowntime", identity.name, "\(guest.maxDowntimeMilliseconds)"])
        let start = ContinuousClock.now
        if let plantedDelay { try await Task.sleep(for: plantedDelay) }
        let arguments = try migrateArguments(route, isLive: !guest.migratesQuickly) + (compression?.options ?? [])
        try await Self.virsh(source, arguments, seconds: 120)
        let took = ContinuousClock.now - start
        // At the destination, libvirt reports the time from the source's STOP event until it has resumed the guest.
        let statistics = try await Self.virsh(
            try lab.node(route.destination), ["domjobinfo", identity.name, "--completed", "--rawstats"])
        let downtime = statistics.firstMatch(of: #/downtime: *(\d+)/#).flatMap { Double($0.1) }
        return Move(seconds: took / .seconds(1), blackoutMilliseconds: downtime)
    }

    func setPaused(_ isPaused: Bool, on node: String) async throws {
        try await Self.virsh(try lab.node(node), [isPaused ? "suspend" : "resume", identity.name])
    }

    /// Migrates the guest and copies its disk from LUN 2 to LUN 3, as between hosts without shared storage.
    func moveWithStorage(_ guest: GuestShape) async throws -> Move {
        let source = try lab.node("n1")
        try await Self.virsh(source, ["migrate-setmaxdowntime", identity.name, "\(guest.maxDowntimeMilliseconds)"])
        try await Self.virsh(source, ["dumpxml", "--migratable", identity.name])
            .replacing("\(lab.sanTarget)/2", with: "\(lab.sanTarget)/3")
            .write(toFile: source.runtimeFolder + "/destination.xml", atomically: true, encoding: .utf8)
        let arguments = try migrateArguments() + ["--copy-storage-all", "--xml", "/run/apus/destination.xml"]
        return Move(seconds: try await timed { try await Self.virsh(source, arguments, seconds: 1_800) })
    }

    func remove() async throws {
        for node in lab.nodes {
            // It is on one of them.
            _ = try await node.exec(["virsh", "-q", "destroy", identity.name], seconds: 30)
        }
    }

    /// The domain with the virtual hardware that Apus builds for the same guest. `Bench/differences.md` lists what remains different.
    private func domain(_ shape: GuestShape) throws -> String {
        let devices = try String(contentsOfFile: lab.tools.scripts + "/../Bench/libvirt-devices.xml", encoding: .utf8)
        return """
            <domain type='\(hypervisor.domainType)'>
              <name>\(identity.name)</name>
              <genid/>
              <memory unit='MiB' dumpCore='off'>\(shape.memoryMiB)</memory>
              <vcpu>\(shape.queues)</vcpu>
              \(hypervisor.hasIOThread ? "<iothreads>1</iothreads>" : "")
              <os>
                <type arch='x86_64' machine='\(GuestShape.machineType)'>hvm</type>
                <kernel>\(shape.echoKernel ?? guest.kernel)</kernel>
                \(shape.echoKernel == nil ? "<initrd>\(shape.databaseInitrd ?? guest.initrd)</initrd>" : "")
                <cmdline>\(LabGuest.commandLine(options: shape.options))</cmdline>
              </os>
              <features><acpi/><smm state='off'/><vmport state='off'/>\(hypervisor.features)</features>
              <pm><suspend-to-mem enabled='no'/><suspend-to-disk enabled='no'/></pm>
              <cpu mode='custom' match='exact' check='none'>
                <model fallback='forbid'>\(GuestShape.cpuModel)</model>
                <topology sockets='1' cores='\(shape.queues)' threads='1'/>
              </cpu>
              <devices>
                <emulator>\(hypervisor.emulator)</emulator>
                \(hypervisor.hasIOThread ? disk.element.replacing("<driver ", with: "<driver iothread='1' ") : disk.element)
                <interface type='bridge'>
                  <mac address='\(identity.mac)'/>
                  <source bridge='br0'/>
                  <model type='virtio-non-transitional'/>
                  \(shape.queues > 1 ? "<driver queues='\(shape.queues)'/>" : "")
                  <rom enabled='no'/>
                  <address type='pci' bus='1' slot='1'/>
                </interface>
                <serial type='file'><source path='/run/apus/\(identity.name).log'/></serial>
                \(devices)
              </devices>
            </domain>
            """
    }
}
