import Executors
import Foundation
import Processes
import SCSI

/// What a machine has of a shared disk, as a block device of its own (device-mapper): its QEMU may open that, and nothing else of the shared disk.
public struct MappedDevice: Hashable, Sendable {
    /// Runs of bytes of one shared disk, in their order.
    public struct Place: Hashable, Sendable {
        public struct Part: Hashable, Sendable {
            /// On the shared disk, in bytes.
            public var offset: UInt64
            public var byteCount: UInt64
            public init(offset: UInt64, byteCount: UInt64) {
                self.offset = offset
                self.byteCount = byteCount
            }
        }
        /// The shared disk: `/dev/dm-3`.
        public var disk: String
        public var parts: [Part]
        public init(disk: String, parts: [Part]) {
            self.disk = disk
            self.parts = parts
        }

        /// dmsetup(8): first sector, sectors, target, and where it lies.
        fileprivate var table: String {
            var (start, lines): (UInt64, [String]) = (0, [])
            for part in parts {
                lines.append("\(start / 512) \(part.byteCount / 512) linear \(disk) \(part.offset / 512)")
                start += part.byteCount
            }
            return lines.joined(separator: "\n") + "\n"
        }
        fileprivate var byteCount: UInt64 { parts.reduce(0) { $0 + $1.byteCount } }
    }

    /// As device-mapper calls it.
    public let name: String
    public let place: Place
    /// Where it is copied to while it is used, as large as ``place``. What is written meanwhile is in both places when it is answered.
    public var copy: Place?
    public let isReadOnly: Bool
    /// Who may open it besides root.
    public let user: UInt32

    public init(name: String, place: Place, copy: Place? = nil, isReadOnly: Bool = false, user: UInt32) {
        // What device-mapper allows in a name, without the need to escape it (dmsetup(8)).
        self.name = String(name.map { $0.isASCII && ($0.isLetter || $0.isNumber || "-_.".contains($0)) ? $0 : "." })
        self.place = place
        self.copy = copy
        self.isReadOnly = isReadOnly
        self.user = user
    }

    public var path: String { Self.path(name) }
    private static func path(_ name: String) -> String { "/dev/mapper/" + name }
    /// The two places of one that is copied, as devices of their own.
    private var halves: (old: String, new: String) { (name + "+old", name + "+new") }

    /// Makes it, or changes one that is there. What has it open goes on.
    public func make() async throws(DeviceMapperError) {
        if let copy {
            try await Self.load(place.table, as: halves.old)
            try await Self.load(copy.table, as: halves.new)
            // admin-guide/device-mapper and drivers/md/dm-raid1.c of the kernel: regions of 1,024 sectors; what one place refuses is answered only when
            // the table is another one.
            let mirror = "mirror core 1 1024 2 \(Self.path(halves.old)) 0 \(Self.path(halves.new)) 0 1 handle_errors"
            try await Self.load("0 \(place.byteCount / 512) \(mirror)\n", as: name)
        } else {
            try await Self.load(place.table, as: name, isReadOnly: isReadOnly)
            try await Self.removeAll(beginningWith: name + "+")
        }
        try show()
    }

    /// Lets its user open it. udev gives the device to root at every change, and is done with that when ``make()`` is.
    public func show() throws(DeviceMapperError) {
        guard chown(path, user, 0) == 0 else {
            throw DeviceMapperError(problem: "the owner of \(path) cannot be changed to user \(user): error \(errno)")
        }
    }
    /// Lets nobody but root open those any more whose names begin so.
    public static func hideAll(beginningWith prefix: String) throws(DeviceMapperError) {
        for path in names(beginningWith: prefix).map(path) where chown(path, 0, 0) != 0 && errno != ENOENT {
            throw DeviceMapperError(problem: "the owner of \(path) cannot be changed to root: error \(errno)")
        }
    }

    private static func load(_ table: String, as name: String, isReadOnly: Bool = false) async throws(DeviceMapperError) {
        let access = isReadOnly ? ["--readonly"] : []
        if FileManager.default.fileExists(atPath: path(name)) {
            try await run(["reload", name] + access, input: table)
            // Writes that a mirror holds back go to the new table; with a flush they would fail.
            try await run(["resume", "--noflush", name])
        } else {
            try await run(["create", name, "--uuid", "APUS-" + name] + access, input: table)
        }
    }

    /// How many bytes are the same in both places, from 0 to all. All are only when they are durable there.
    ///
    /// - Throws: When one place has failed. Writes wait then until the device is made without the copy.
    public func copiedByteCount() async throws(DeviceMapperError) -> UInt64 {
        let status = try await Self.run(["status", name])
        guard let mirror = MirrorStatus(status) else { throw DeviceMapperError(problem: "\(name) is not a mirror: \(status)") }
        guard mirror.isHealthy else {
            throw DeviceMapperError(problem: "the source or the destination cannot be read or written (\(mirror.health))")
        }
        guard mirror.done == mirror.all else { return place.byteCount / max(mirror.all, 1) * mirror.done }
        let new = Self.path(halves.new)
        do throws(SCSITransportError) {
            try await Blocking.run("Flushing \(new)", within: .seconds(30)) { () throws(SCSITransportError) in
                let descriptor = open(new, O_RDONLY | O_CLOEXEC)
                defer { if descriptor >= 0 { close(descriptor) } }
                guard descriptor >= 0, fdatasync(descriptor) == 0 else {
                    throw SCSITransportError(cause: .refused, outcome: .unknown, description: "\(new) cannot be flushed: error \(errno).")
                }
            }
        } catch { throw DeviceMapperError(problem: error.description) }
        return place.byteCount
    }

    /// Has what is asked of a device wait, once what was asked before has its answer.
    public static func suspend(_ name: String) async throws(DeviceMapperError) {
        try await run(["suspend", "--noflush", "--nolockfs", name])
    }
    public static func resume(_ name: String) async throws(DeviceMapperError) { try await run(["resume", "--noflush", name]) }

    /// Removes those whose names begin so. One that is still open goes when it is closed. What waits at a suspended one is refused.
    public static func removeAll(beginningWith prefix: String) async throws(DeviceMapperError) {
        for device in MappedDeviceState.all(beginningWith: prefix) where device.isSuspended {
            try await run(["wipe_table", "--force", "--noflush", device.name])
        }
        // A mirror goes before what it stands on.
        for name in names(beginningWith: prefix) { try await run(["remove", "--deferred", name]) }
    }
    /// Removes one device after its last user has closed it. An earlier call can take effect at any moment.
    public static func removeWhenClosed(_ name: String) async throws(DeviceMapperError) {
        do throws(DeviceMapperError) { try await run(["remove", "--deferred", name]) } catch {
            if MappedDeviceState.all(beginningWith: name).contains(where: { $0.name == name }) { throw error }
        }
    }
    /// Removes one device. Fails if it is open.
    public static func remove(_ name: String) async throws(DeviceMapperError) { try await run(["remove", "--retry", name]) }

    /// Waits until there is none of them any more.
    public static func awaitRemoval(beginningWith prefix: String, within limit: Duration) async throws {
        let timeout = { DeviceMapperError(problem: "\(names(beginningWith: prefix).first ?? prefix) is still open") }
        try await poll(within: limit, every: .milliseconds(50), else: timeout()) { names(beginningWith: prefix).isEmpty }
    }
    /// The names of the existing devices with a prefix, in ascending order.
    public static func names(beginningWith prefix: String) -> [String] {
        ((try? FileManager.default.contentsOfDirectory(atPath: "/dev/mapper")) ?? []).filter { $0.hasPrefix(prefix) }.sorted()
    }

    @discardableResult
    private static func run(_ arguments: [String], input: String = "") async throws(DeviceMapperError) -> String {
        let result: ProgramResult
        do { result = try await Program(["dmsetup"] + arguments, timeout: .seconds(10)).run(input: input) } catch {
            throw DeviceMapperError(problem: "dmsetup cannot be run: \(error)")
        }
        if result.isMissing { throw DeviceMapperError(problem: "dmsetup is not installed. Install the Debian package dmsetup") }
        guard result.isSuccess else { throw DeviceMapperError(problem: "dmsetup \(arguments.joined(separator: " ")): \(result.text)") }
        return result.output
    }
}

/// What device-mapper says of a mirror: `0 8192 mirror 2 253:3 253:4 12/16 1 AA 1 core`.
struct MirrorStatus: Hashable {
    /// Regions that are the same in both places, and all.
    var (done, all): (UInt64, UInt64)
    /// A letter for each place; A is for one without a failure.
    var health: String
    var isHealthy: Bool { health.allSatisfy { $0 == "A" } }

    init?(_ line: String) {
        let words = line.split(whereSeparator: \.isWhitespace)
        guard words.count > 4, words[2] == "mirror", let places = Int(words[3]), places > 0, words.count > 6 + places else { return nil }
        let regions = words[4 + places].split(separator: "/").compactMap { UInt64($0) }
        guard regions.count == 2 else { return nil }
        (done, all) = (regions[0], regions[1])
        health = String(words[6 + places])
    }
}

public struct DeviceMapperError: Error, Hashable, CustomStringConvertible {
    public var problem: String
    public var description: String { problem + "." }
}
