import Foundation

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
