import DataPath
import DurableFiles
import EmulatedDisks
import Foundation

/// Records which disk files each VM may open. The records outlive the node service, but not a reboot.
struct DiskFileGrants {
    private let directory: String

    init(in folder: DataPathFolder) { directory = folder.path + "/files" }

    /// The files of a VM, by the name of their disk.
    func files(of machine: UUID) throws -> [String: UUID] {
        guard FileManager.default.fileExists(atPath: record(machine)) else { return [:] }
        return try JSONDecoder().decode([String: UUID].self, from: Data(contentsOf: URL(filePath: record(machine))))
    }

    /// The VMs that have a file.
    var machines: [UUID] { ((try? FileManager.default.contentsOfDirectory(atPath: directory)) ?? []).compactMap(UUID.init(uuidString:)) }

    /// Gives a VM access to exactly these files. A file is in the record for as long as the VM's user owns it.
    func replace(_ granted: [String: UUID], of machine: UUID, for user: UInt32, in volume: DiskFiles) throws {
        try keep(granted, of: machine, in: volume)
        for file in granted.values { try volume.grant(file, to: user) }
    }

    /// - Parameter volume: nil if the directory is not open. ``DiskFiles/recover(keeping:)`` then revokes the access when it is opened.
    func revokeAll(of machine: UUID, in volume: DiskFiles?) throws { try keep([:], of: machine, in: volume) }

    private func keep(_ granted: [String: UUID], of machine: UUID, in volume: DiskFiles?) throws {
        let previous = try files(of: machine)
        guard previous != granted else { return }
        for file in Set(previous.values).subtracting(granted.values) { try volume?.revoke(file) }
        guard !granted.isEmpty else { return try FileManager.default.removeItem(atPath: record(machine)) }
        try FileManager.default.createDirectory(
            atPath: directory, withIntermediateDirectories: true, attributes: [.posixPermissions: 0o700])
        try DurableFile.replace(record(machine), with: [UInt8](try JSONEncoder().encode(granted)))
    }

    private func record(_ machine: UUID) -> String { directory + "/" + machine.uuidString.lowercased() }
}
