import ClusterAPI
import ClusterModel
import Foundation
import Lab
import NodeClient

@testable import ClusterTesting

extension StormOperation {
    /// Imports a libvirt domain as a job of the node, which resumes it after a fault. One import in three is canceled.
    static let importVM = Self("import", isLong: true) { call in
        let (storm, name) = (call.storm, "vm\(call.id)")
        let image = storm.images[call.image]?.wasCreated == true ? call.image : call.pick(storm.images.keys.sorted())
        let stem = "\(storm.directory)/\(name)"
        let domain = """
            <domain type='kvm'><name>\(name)</name><memory unit='MiB'>32</memory>
            <os><type machine='q35'>hvm</type><kernel>\(storm.kernel)</kernel></os><devices>
            <disk type='file' device='disk'><source file='\(storm.imageFile(image).path)'/><target dev='root' bus='virtio'/></disk>
            <disk type='file' device='disk'><source file='\(stem).raw'/><target dev='data' bus='virtio'/></disk>
            </devices></domain>
            """
        try Data(domain.utf8).write(to: URL(filePath: stem + ".xml"))
        try Data(count: Int(DiskModel.dataMiB) << 20).write(to: URL(filePath: stem + ".raw"))
        call.afterRound { try FileManager.default.removeItem(atPath: stem + ".raw") }
        let new = storm.addVM(name, disks: DiskModel(image: image))
        guard try await call.apus("vm import \(stem).xml --volume \(call.volume) --yes --detach") else { return }
        if call.pick([true, false, false]), try await call.apus("import cancel \(name) --yes") {
            (new.presence.mayBeRemoved, new.presence.wasRemoved) = (true, true)
            try await call.reuseSpace()
        } else {
            new.presence.wasCreated = try await call.apus("import wait \(name)")
        }
    }
}

extension StormCall {
    /// Runs a warm import, and either completes it or cancels it during the first copy or the cutover.
    func importRunningVM() async throws {
        guard let host = storm.sourceHost else { throw Unexpected("The storm has no source host.") }
        let name = "warm\(id)"
        try await host.run("truncate -s 1M \(name).raw; head -c 23M /dev/urandom >>\(name).raw; define-vm \(name) \(name).raw")
        try await host.run("virsh start \(name) --paused")
        var expected: ImportPhase?
        if try await apus("vm import \(host.address)/\(name) --warm --volume \(volume) --yes --detach") {
            expected = try await endImport(of: name, from: host)
        }
        storm.cleanups.append { [storm, expected] in try await storm.verifyImport(of: name, from: host, expecting: expected) }
    }

    /// - Returns: The final phase that a command has confirmed, if any.
    private func endImport(of name: String, from host: LabSourceHost) async throws -> ImportPhase? {
        try await host.run("guest-io \(name) 0 'write -P 7 1M 4k'")
        if pick([true, true, true, false]) {
            guard try await apus("import wait \(name)") else { return nil }
            try await host.run("guest-io \(name) 0 'write -P 9 5M 68k'")
            // The source has no guest, so only --force completes a cutover.
            let cutover = "import cutover \(name) --yes --no-start"
            if pick([true, true, false]) { return try await apus(cutover + " --timeout 1 --force") ? .completed : nil }
            try await apus(cutover + " --timeout 30 --detach")
        }
        try await Task.sleep(for: .milliseconds(pick([100, 1_500, 4_000])))
        guard try await apus("import cancel \(name) --yes") else { return nil }
        try await reuseSpace()
        return .canceled
    }
}

extension OperationStorm {
    /// Gives all nodes access to the source host.
    func connectSourceHost() async throws {
        guard let sourceHost else { return }
        let fingerprint = try await sourceHost.fingerprint()
        for node in lab.nodes {
            try await sourceHost.authorize(sites.hq.apus("import key", on: node.name.rawValue))
            try await sites.hq.apus("import host \(sourceHost.address) --host-key \(fingerprint)", on: node.name.rawValue)
        }
    }

    /// A completed import must have an exact copy and a locked source. Any other import must leave a source that can start.
    fileprivate func verifyImport(of name: String, from host: LabSourceHost, expecting expected: ImportPhase?) async throws {
        let client = try sites.hq.client()
        var phase: ImportPhase?
        try await wait(for: "the end of the import of \(name)") {
            let imports: [ImportStatus] = try await client.call(Endpoints.imports)
            phase = imports.first { $0.name.rawValue == name }?.phase
            if phase == .ready { _ = try await attempt("import cancel \(name) --yes", on: lab.nodes[0]) }
            guard let current = phase, !current.isFinal else { return [] }
            return [current.rawValue]
        }
        let isCompleted = phase == .completed
        if let expected, (expected == .completed) != isCompleted {
            throw Unexpected("The import of \(name) is \(phase?.rawValue ?? "missing") instead of \(expected.rawValue).")
        }
        if isCompleted {
            try await waitForTasks()
            let reader = VolumeReader(lab: lab, volumes: try await client.disks(), directory: directory)
            let disks = try await reader.disks(of: try await client.machine(VMName(unchecked: name)).machine)
            let original = try Data(contentsOf: URL(filePath: "\(host.directory)/\(name).raw"))
            try DiskModel.compare(disks["vda"] ?? Data(), with: original, of: name)
            try await host.run("virsh start \(name) 2>&1 | grep this-vm-was-moved-to-apus")
            try await purgeUnmodeledVM(name)
            statistics.verified["warm imports", default: 0] += 1
        } else {
            // An interrupted cutover can leave the source off.
            try await host.run("if virsh list --name | grep -qx \(name); then virsh destroy \(name); fi")
            try await host.run("virsh start \(name) --paused; virsh destroy \(name)")
        }
        try await host.run("virsh undefine \(name); rm \(name).raw")
    }
}
