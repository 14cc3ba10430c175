import ClusterAPI
import ClusterModel
import Foundation
import Lab
import NodeClient
import Testing

@testable import ClusterTesting

/// The Linux VM `web1` with encryption, firewall rules and dynamic memory, and the checks of their effects.
struct CombinedGuest {
    /// The text in all data that ``verify(_:on:at:hasBooted:)`` writes.
    static let marker = "SECRET-MARKER"
    /// The guest listens on this port, but no rule accepts it.
    static let closedPort = 8
    private static let echoPort = 7
    private static let nodeMiB = 1_300
    private static let maximumMiB = 1_024
    /// The sizes of the guest on a full node. The minimum is far above what it uses, so nothing else prevents a smaller size.
    private static let smallSizes = 512...544

    let guest: SiteGuest
    /// The steps so far. Each has written 64 KiB to both disks.
    private var steps: [String] = []
    /// A journal record that the guest has reported as durable.
    private var durableRecord: UInt64 = 0

    /// Limits the memory that each node of a site can commit.
    @Sendable static func limitMemory(of lab: Lab) async throws {
        for node in lab.nodes { try await node.reconfigure { $0.replacing(/\}\s*$/, with: ", \"vmMemory\": \"\(nodeMiB) MiB\" }") } }
    }

    /// The name of the VM that fills a node during its verification.
    static func filler(on node: String) -> String { "filler-\(node)" }

    /// Gives each site a key and the rule set, and starts the VM on n1 at `hq`. The rule set opens TCP, and an adapter rule opens UDP.
    init(in sites: TwoSites) async throws {
        let tag = MachineTag(unchecked: "dmz")
        let tcp = try #require(FirewallRule("in accept tcp port \(Self.echoPort)"))
        let udp = try #require(FirewallRule("in accept udp port \(Self.echoPort)"))
        for (site, digits) in [(sites.hq, "1a"), (sites.dr, "2b")] {
            try await site.addEncryptionKey(digits)
            try await site.client().call(Endpoints.setRuleSet, body: FirewallRuleSet(name: RuleSetName("echo"), tags: [tag], rules: [tcp]))
        }
        guest = try await sites.guest(1, type: .linux) { definition in
            (definition.isEncrypted, definition.tags) = (true, [tag])
            (definition.memoryMiB, definition.minMemoryMiB) = (Self.maximumMiB, Self.smallSizes.lowerBound)
            definition.interfaces[0].rules = [udp]
        }
    }

    /// Waits until the VM runs on a node, and verifies the three features there. The node remains full.
    ///
    /// - Parameters:
    ///   - step: One word that identifies the data of this step.
    ///   - hasBooted: Whether the step has booted the guest.
    mutating func verify(_ step: String, on node: String, at site: TestSite, hasBooted: Bool = true) async throws {
        print("    Verifying web1 after its \(step)")
        try await wait(at: site) { $0.owner?.rawValue == node && $0.state == .running }
        try await guest.waitForWrites(at: site)
        try await verifyMemory(on: node, at: site)
        try await verifyFirewall(at: site)
        try await verifyJournal(on: node, at: site, hasBooted: hasBooted)
        try await verifyData(adding: step, at: site)
        durableRecord = try await guest.waitForWrites(at: site)
    }

    /// Starts a VM that leaves the guest little more than its minimum on a node.
    ///
    /// - Parameter spareMiB: Memory that remains free in addition.
    func fill(_ node: String, with name: String, sparing spareMiB: Int = 0, at site: TestSite) async throws {
        if try await site.status(of: VMName(name)) == nil {
            let definition = try await site.client().machine(guest.name).machine.definition
            let sizeMiB = Self.nodeMiB - spareMiB - definition.committedMiB(assignedMiB: Self.smallSizes.upperBound - 8)
            try await createIdleVM(name, committing: sizeMiB, on: node, at: site)
        }
        let status = try await site.client().machine(VMName(name))
        guard status.state != .running else { return }
        // After a migration, the node can reclaim memory only when the guest has reported its statistics there.
        try await requireEventually(within: 120, every: 500) {
            try await site.client(node).facts().memoryCapacityMiB >= status.machine.definition.hostMemoryMiB
        }
        try await site.apus("vm start \(name) --on \(node)")
    }

    /// Whether the guest responds over a new TCP connection.
    func accepts(port: Int, at site: TestSite) async throws -> Bool {
        struct Summary: Decodable { var answers: Int }
        let probe = [site.lab.tools.client, "echo", guest.address, "--port", "\(port)", "--seconds", "3", "--interval-ms", "200"]
        return try await JSONDecoder().decode(Summary.self, from: Data(site.lab.client.check(probe).utf8)).answers > 0
    }

    private func verifyMemory(on node: String, at site: TestSite) async throws {
        // The cluster knows the startup size only after the balloon has passed its test.
        try await wait(at: site) { $0.dynamicMemory?.balloon == .working && ($0.startupMemoryMiB ?? .max) < Self.maximumMiB }
        try await fill(node, with: Self.filler(on: node), at: site)
        try await wait(at: site) { status in
            guard let memory = status.dynamicMemory, memory.demandMiB != nil else { return false }
            return memory.balloon == .working && Self.smallSizes.contains(memory.assignedMiB)
        }

        // This VM would fit if the guest shrank to what it uses.
        try await guest.run("awk '/^MemTotal/ { n += $2 } /^MemAvailable/ { n -= $2 } END { exit n > 200 * 1024 }' /proc/meminfo", at: site)
        let small = "small-\(node)"
        if try await site.status(of: VMName(small)) == nil { try await createIdleVM(small, committing: 160, on: node, at: site) }
        try await site.refuse("vm start \(small) --on \(node)", with: "memory")

        let inflatedMiB = "awk '/^balloon_inflate/ { n += $2 } /^balloon_deflate/ { n -= $2 } END { print int(n / 256) }' /proc/vmstat"
        try await guest.run(
            "s=$((\(Self.maximumMiB) - $(\(inflatedMiB)))); echo size $s; "
                + "[ $s -ge \(Self.smallSizes.lowerBound) ] && [ $s -le \(Self.smallSizes.upperBound) ]", at: site)
    }

    private func verifyFirewall(at site: TestSite) async throws {
        let listens = "netstat -ltn | grep -q ':\(Self.closedPort) '"
        try await guest.run("\(listens) || (/apus/echo \(Self.closedPort) &); until \(listens); do sleep 1; done", at: site)
        try await expectEventually(within: 60) { try await accepts(port: Self.echoPort, at: site) }
        try await expectEventually(within: 60) { try await site.lab.guestResponds(at: guest.address) }
        #expect(try await !accepts(port: Self.closedPort, at: site))
    }

    /// Reads the journal from exported disks, because the volume has only ciphertext.
    private func verifyJournal(on node: String, at site: TestSite, hasBooted: Bool) async throws {
        // After a boot, the guest continues from the last record that it finds.
        let console = GuestConsole(try site.node(node).folder(of: guest.name) + "/serial.log")
        let firstRecord: UInt64? = console.text.matches(of: /JOURNAL starts at (\d+)\s/).last.flatMap { UInt64($0.1) }
        let isContinued = if hasBooted { (firstRecord ?? 0) > durableRecord } else { firstRecord == nil }
        #expect(isContinued, "The guest wrote record \(durableRecord), and started at \(String(describing: firstRecord)).")

        let directory = try TemporaryPath.directory("export", in: "/tmp")
        defer { withExtendedLifetime(directory) {} }
        try await site.apus("vm backup web1 \(directory.path)/out --plaintext")
        let journal = try await SiteJournal.read(images: ["root", "data"].map { "\(directory.path)/out/web1-\($0).img" }, at: site)
        #expect(journal.good && journal.last >= durableRecord, "\(durableRecord): \(journal)")
    }

    private mutating func verifyData(adding step: String, at site: TestSite) async throws {
        func forEachDisk(_ index: Int, _ step: String, _ command: String) -> String {
            "yes \(step)\(Self.marker) | head -c 65536 >/data; at=\(128 + index); f() { \(command); }; f /dev/vda && f /dev/vdb"
        }
        try await guest.run(forEachDisk(steps.count, step, "dd if=/data of=$1 bs=65536 seek=$at conv=fsync"), at: site)
        steps.append(step)
        for (index, step) in steps.enumerated() {
            try await guest.run(forEachDisk(index, step, "dd if=$1 bs=65536 skip=$at count=1 iflag=direct | cmp - /data"), at: site)
        }
        for site in guest.sites.all { #expect(try await !site.lab.volumeContains(Self.marker), "\(site.name) after the \(step)") }
    }

    /// Creates a VM without disks that can run only on one node.
    private func createIdleVM(_ name: String, committing sizeMiB: Int, on node: String, at site: TestSite) async throws {
        let firmware = try await LabGuestType.minimal.directBoot(options: [], tools: site.lab.tools)
        var definition = VMDefinition.sample(name, memoryMiB: sizeMiB, firmware: firmware, disks: [], interfaces: [])
        definition.memoryMiB -= definition.hostMemoryMiB - sizeMiB
        _ = try await site.client(node).createMachine(CreateMachineRequest(definition: definition, image: nil))
        try await site.apus("vm set \(name) owners=\(node)")
    }

    private func wait(at site: TestSite, until condition: (VMStatus) -> Bool) async throws {
        var summary = "no status"
        try await requireEventually(within: 240, every: 500, "\(summary)") {
            do {
                let status = try await site.client().machine(guest.name)
                summary = "\(status.state) \(status.note ?? ""), \(String(describing: status.dynamicMemory))"
                return condition(status)
            } catch let error as APIError {
                // Requests can fail during a failover.
                summary = error.message
                return false
            }
        }
    }
}
