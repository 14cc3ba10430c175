import ClusterModel
import Foundation

/// The guest in `Lab/minimal-guest`, which has no operating system. It needs a source checkout.
///
/// It has the journal, the addresses and the echo services of ``LabGuest``, but no shell and no guest agent.
public struct MinimalGuest: Hashable, Sendable {
    /// The path of the Multiboot kernel.
    public let kernel: String
    /// The path of the step guest, a variant that writes numbered blocks instead of a journal.
    public let stepKernel: String
    private let scripts: String

    /// Builds the guest unless it is cached. A build takes less than a second.
    public static func build(_ tools: LabTools) async throws(LabError) -> MinimalGuest {
        let scripts = tools.scripts + "/minimal-guest"
        let output = try await Command.check([scripts + "/build.sh"], seconds: 120)
        let directory = output.trimmingCharacters(in: .whitespacesAndNewlines)
        return MinimalGuest(kernel: directory + "/kernel", stepKernel: directory + "/steps", scripts: scripts)
    }

    /// Writes a raw disk image of 64 MiB that boots the guest with BIOS. The guest boots only if its part of the disk is intact.
    ///
    /// - Parameter options: Options for the guest. It supports only `apus.journal` and `apus.bulk`.
    public func makeImage(at path: String, options: [String] = []) async throws(LabError) {
        try await Command.check([scripts + "/image.sh", path] + options, seconds: 60)
    }

    /// Returns firmware that boots the guest without reading it from a disk.
    ///
    /// - Parameter options: Options for the guest. It supports only `apus.journal` and `apus.bulk`.
    public func directBoot(options: [String] = []) -> Firmware {
        .kernel(path: kernel, initrd: nil, commandLine: options.joined(separator: " "))
    }
}

/// Selects the guest of a test VM.
public enum LabGuestType: Hashable, Sendable {
    /// ``MinimalGuest``, which needs almost no CPU time and writes to very little memory.
    case minimal
    /// ``LabGuest``, for tests that need a shell, the guest agent, hot-plug, UEFI, or enough used memory for a slow migration.
    case linux

    /// Writes a raw disk image of 64 MiB that boots this guest.
    public func makeImage(at path: String, options: [String] = [], tools: LabTools) async throws(LabError) {
        switch self {
        case .minimal: try await MinimalGuest.build(tools).makeImage(at: path, options: options)
        case .linux: try await LabGuest.build(tools).makeImage(at: path, options: options)
        }
    }

    /// Returns firmware that boots this guest without reading it from a disk.
    public func directBoot(options: [String] = [], tools: LabTools) async throws(LabError) -> Firmware {
        switch self {
        case .minimal: return try await MinimalGuest.build(tools).directBoot(options: options)
        case .linux: return try await LabGuest.build(tools).directBoot(options: options)
        }
    }
}
