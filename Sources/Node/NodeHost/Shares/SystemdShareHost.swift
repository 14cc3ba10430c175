import ClusterModel
import ClusterRules
import DurableFiles
import Foundation
import Processes
import QEMU

/// Mounts shares with systemd mount units (decision 0116). Only child processes access a mounted share, because it can hang.
package struct SystemdShareHost: ShareHost {
    private static let unitDirectory = "/run/systemd/system"
    /// A node in a lab must not change the host that runs the lab.
    private let isService = MachineScope.isSupported

    package init() {}

    package func installedShares() -> [ShareName] {
        // Mount points survive a reboot, unlike units. FileManager would also read their attributes, which can hang.
        guard isService, let directory = opendir(ShareName.mountRoot) else { return [] }
        defer { closedir(directory) }
        var names: [String] = []
        while let entry = readdir(directory) {
            names.append(withUnsafeBytes(of: &entry.pointee.d_name) { String(decoding: $0.prefix { $0 != 0 }, as: UTF8.self) })
        }
        return names.compactMap { try? ShareName($0) }
    }

    package func mount(_ record: ShareRecord) async throws(MountFailure) {
        guard isService else {
            if try Self.isMounted(record.share.name) { return }
            throw MountFailure("The node cannot mount shares, because apusd does not run as a systemd service.")
        }
        let (share, unit, unitName) = (record.share, ShareUnit(record), ShareUnit.name(of: record.share.name))
        let isCurrent =
            Self.text(of: Self.unitPath(of: share.name)) == unit.text
            && Self.text(of: ShareUnit.credentialsPath(of: share.name)) == unit.credentials?.exposed
        if try Self.isMounted(share.name) {
            if isCurrent { return }
            try await unmount(share.name)
        }
        try await lockMountPoint(of: share.name)
        let (helper, package) = share.kind == .nfs ? ("mount.nfs", "nfs-common") : ("mount.cifs", "cifs-utils")
        guard access("/sbin/\(helper)", X_OK) == 0 else { throw MountFailure("The package \(package) is missing. Install it on the node.") }
        if !isCurrent { try Self.write(unit, of: share.name) }
        // This also completes a change that a restart of the service interrupted.
        let loaded = try await run(["systemctl", "show", "--value", "--property=NeedDaemonReload", unitName])
        if !isCurrent || loaded.text == "yes" { try await require(["systemctl", "daemon-reload"]) }

        let start = Int(Date().timeIntervalSince1970)
        let result = try await run(["systemctl", "start", unitName])
        guard !result.isSuccess else { return }
        guard !result.timedOut else { throw MountFailure(of: share, output: "timed out") }
        _ = try await run(["journalctl", "--sync"])
        let log = try await run(["journalctl", "--quiet", "--output=cat", "--since=@\(start)", "--unit=\(unitName)"])
        // The first line only announces the attempt.
        let lines = log.output.split(separator: "\n").filter { !$0.hasPrefix("Mounting ") }
        throw MountFailure(of: share, output: lines.joined(separator: "\n") + "\n" + result.text)
    }

    package func probe(_ share: FileShare, directory: String) async throws(MountFailure) -> UInt64? {
        let space = try await run(["stat", "--file-system", "--format=%a %S", share.name.mountPoint], seconds: 10)
        if isService, space.errors.contains("Stale file handle") {
            // The server has replaced the export. The next attempt mounts it again.
            try await unmount(share.name)
            throw MountFailure("The export has changed on \(share.server). The node mounts it again.")
        }
        guard space.isSuccess else { throw MountFailure(of: share, output: space.timedOut ? "timed out" : space.text) }
        // A witness needs an existing directory, and creating it proves write access.
        for command in [["mkdir", "--parents", "--mode=700", directory], ["test", "-w", directory]] {
            let result = try await run(command, seconds: 10)
            if result.isSuccess { continue }
            if result.timedOut { throw MountFailure(of: share, output: "timed out") }
            let remedy = share.kind == .nfs ? "Export it read-write with no_root_squash" : "Give the user write access"
            throw MountFailure("The share is mounted, but the node cannot write to it. \(remedy), and check its free space.")
        }
        let numbers = space.text.split(separator: " ").compactMap { UInt64($0) }
        guard numbers.count == 2 else { return nil }
        let (bytes, overflows) = numbers[0].multipliedReportingOverflow(by: numbers[1])
        return overflows ? nil : bytes
    }

    package func remove(_ name: ShareName) async throws(MountFailure) {
        guard isService else { return }
        if try Self.isMounted(name) { try await unmount(name) }
        try await require(["rm", "--force", ShareUnit.credentialsPath(of: name), Self.unitPath(of: name)])
        try await require(["systemctl", "daemon-reload"])
        // A failed unit would keep the host in the state "degraded". The command fails if the unit has not failed.
        _ = try await run(["systemctl", "reset-failed", ShareUnit.name(of: name)])
        if access(name.mountPoint, F_OK) == 0 {
            try await require(["chattr", "-i", name.mountPoint])
            try await require(["rmdir", "--ignore-fail-on-non-empty", name.mountPoint])
        }
    }

    private func unmount(_ name: ShareName) async throws(MountFailure) {
        let result = try await run(["systemctl", "stop", ShareUnit.name(of: name)])
        if try Self.isMounted(name) { throw MountFailure("Cannot unmount \(name.mountPoint). \(result.text)") }
    }

    /// Makes the unmounted mount point immutable, so that not even root can create files on the system disk there.
    private func lockMountPoint(of name: ShareName) async throws(MountFailure) {
        try await require(["mkdir", "--parents", name.mountPoint])
        try await require(["chattr", "+i", name.mountPoint])
    }

    private static func write(_ unit: ShareUnit, of name: ShareName) throws(MountFailure) {
        let path = ShareUnit.credentialsPath(of: name)
        do {
            if let credentials = unit.credentials {
                try FileManager.default.createDirectory(
                    atPath: ShareUnit.credentialsDirectory, withIntermediateDirectories: true, attributes: [.posixPermissions: 0o700])
                try DurableFile.replace(path, with: Array(credentials.exposed.utf8), mode: 0o600)
            } else if access(path, F_OK) == 0 {
                try FileManager.default.removeItem(atPath: path)
            }
            try DurableFile.replace(unitPath(of: name), with: Array(unit.text.utf8), mode: 0o644)
        } catch { throw MountFailure("Cannot write the mount unit. \(error)") }
    }

    private static func unitPath(of name: ShareName) -> String { "\(unitDirectory)/\(ShareUnit.name(of: name))" }

    private static func text(of path: String) -> String? {
        FileManager.default.contents(atPath: path).map { String(decoding: $0, as: UTF8.self) }
    }

    private static func isMounted(_ name: ShareName) throws(MountFailure) -> Bool {
        do { return name.isMounted(in: try MountTable.read()) } catch { throw MountFailure("Cannot read the mount table. \(error)") }
    }

    private func run(_ command: [String], seconds: Int = ShareUnit.timeoutSeconds + 15) async throws(MountFailure) -> ProgramResult {
        let program = Program(command, timeout: .seconds(seconds), termination: .immediate, environment: Program.systemEnvironment)
        do { return try await program.run() } catch { throw MountFailure("Cannot run \(command[0]): \(error)") }
    }

    private func require(_ command: [String]) async throws(MountFailure) {
        let result = try await run(command)
        guard !result.isSuccess else { return }
        throw MountFailure("The command \(command[0]) \(result.timedOut ? "timed out." : "failed: \(result.text)")")
    }
}
