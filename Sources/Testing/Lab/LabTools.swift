import ClusterModel
import Foundation

/// The programs and scripts that a lab is made with.
public struct LabTools: Hashable, Sendable, Codable {
    /// The node service.
    public var apusd: String
    /// The prober, `apus-lab-client`.
    public var client: String
    /// The guest's scripts and what else is in `Lab` of the sources, or as the package apus-lab has them.
    public var scripts: String

    /// The command line tool, `apus`.
    public var command: String { (client as NSString).deletingLastPathComponent + "/apus" }

    /// Where the packages put ``scripts``, and beside them the console's pages.
    static let installed = "/usr/share/apus/lab"

    /// The console's pages: `Web` in the sources, `web` when installed.
    var pages: String { (scripts as NSString).deletingLastPathComponent + (scripts == Self.installed ? "/web" : "/Web") }

    /// Finds them: programs in `$APUS_PROGRAMS`, else beside the one that runs; scripts in `$APUS_LAB`, else in `Lab` of the nearest
    /// folder above the program or above the working directory, else where the package apus-lab puts them.
    public static func find() throws(LabError) -> LabTools {
        let program = (try? FileManager.default.destinationOfSymbolicLink(atPath: "/proc/self/exe")) ?? CommandLine.arguments[0]
        let environment = ProcessInfo.processInfo.environment
        let beside = (program as NSString).deletingLastPathComponent
        let folder = try environment["APUS_PROGRAMS"].map { named throws(LabError) in try programs(in: named) } ?? beside
        // Packages have what only root needs in a folder of its own.
        let apusd = folder == "/usr/bin" ? "/usr/sbin/apusd" : folder + "/apusd"
        return LabTools(
            apusd: apusd, client: folder + "/apus-lab-client", scripts: try scripts(named: environment["APUS_LAB"], near: beside))
    }

    private static func scripts(named: String?, near program: String) throws(LabError) -> String {
        func isThere(_ folder: String) -> Bool { Files.exists(folder + "/guest/build.sh") }
        if let named {
            guard isThere(named) else {
                throw .file(path: named, reason: "$APUS_LAB points to this directory, but it does not contain guest/build.sh")
            }
            return named
        }
        for start in [program, FileManager.default.currentDirectoryPath] where start.hasPrefix("/") {
            var above = start
            while above != "/" {
                if isThere(above + "/Lab") { return above + "/Lab" }
                above = (above as NSString).deletingLastPathComponent
            }
        }
        guard isThere(installed) else {
            throw .refused(
                "The lab is not installed. Run `apt install ./apus-lab_*.deb`, or set APUS_LAB to the Lab directory of a source checkout.")
        }
        return installed
    }

    /// The whole path of a folder with programs: a lab outlives the working directory of who starts it.
    static func programs(in folder: String) throws(LabError) -> String {
        let whole = URL(fileURLWithPath: folder).standardizedFileURL.path
        for program in ["apusd", "apus-diskd", "apus-relay", "apus", "apus-lab-client"]
        where !FileManager.default.isExecutableFile(atPath: "\(whole)/\(program)") {
            throw .file(path: folder, reason: "$APUS_PROGRAMS points to this directory, but it does not contain the program \(program)")
        }
        return whole
    }

    /// The release for ``system(of:packages:)`` whose QEMU supports fault tolerance.
    public static let faultToleranceRelease = "trixie-backports"

    /// A folder with another release of Debian, for ``LabDescription/systems``; made first if need be, which takes minutes and a network. Needs the sources.
    ///
    /// - Parameters:
    ///   - release: Its codename. With the suffix `-backports`, the system has the QEMU of its backports.
    ///   - packages: A package set of `Lab/setup.sh`.
    public func system(of release: String, packages: String = "node") async throws(LabError) -> String {
        // The other system has only the checkout, and not the links to it in the build cache.
        let scripts = URL(filePath: self.scripts).resolvingSymlinksInPath().path
        try await Command.check([scripts + "/../Packaging/in-release", release, scripts + "/setup.sh", packages], seconds: 900)
        return "/var/cache/apus-build/" + release
    }
}

/// The guest that runs in the lab's machines, made from Debian's packages and kept in `/var/cache/apus-lab`.
public struct LabGuest: Hashable, Sendable {
    /// The device drivers of the guest.
    public enum Drivers: String, Hashable, Sendable {
        /// Only virtio-blk and virtio-net. This guest boots fastest.
        case virtio
        /// SATA, IDE, PVSCSI, e1000, e1000e and vmxnet3. The guest has no guest agent.
        case withoutVirtio = "without-virtio"
        /// Both sets, and virtio-scsi.
        case all

        fileprivate var arguments: [String] { ["--drivers", rawValue] }
    }

    public var kernel: String
    public var initrd: String
    private var scripts: String
    private var drivers: Drivers

    /// Where `makeImage` leaves room for the journal, and where the guest writes it unless told otherwise.
    public static let journalOffset: UInt64 = 1 << 20
    public static let journalByteCount: UInt64 = 16 << 20

    /// Builds the guest unless that has been done. The first time takes some seconds and a network.
    public static func build(_ tools: LabTools, drivers: Drivers = .virtio) async throws(LabError) -> LabGuest {
        let output = try await Command.check([tools.scripts + "/guest/build.sh"] + drivers.arguments, seconds: 400)
        let folder = output.trimmingCharacters(in: .whitespacesAndNewlines)
        return LabGuest(kernel: folder + "/vmlinuz", initrd: folder + "/initrd.zst", scripts: tools.scripts, drivers: drivers)
    }

    /// Writes a raw disk image that boots the guest from BIOS and from UEFI.
    ///
    /// - Parameter options: Words for the guest, for instance `apus.journal=10`, `apus.dirty=200:50`.
    public func makeImage(at path: String, sizeMiB: Int = 64, options: [String] = []) async throws(LabError) {
        let command = [scripts + "/guest/image.sh", path, "--size", String(sizeMiB)]
        try await Command.check(command + drivers.arguments + options, seconds: 60)
    }

    /// Returns firmware that boots the unpacked kernel directly. In an emulated guest, this takes about half the CPU time of a disk boot.
    ///
    /// - Parameter options: Kernel options for the guest, for example `apus.journal=10`.
    public func directBoot(options: [String] = []) async throws(LabError) -> Firmware {
        let output = try await Command.check([scripts + "/guest/unpack.sh"] + drivers.arguments, seconds: 120)
        let folder = output.trimmingCharacters(in: .whitespacesAndNewlines)
        // Tests need neither kernel hardening nor tracing. A busy host must not make the guest switch to a slower clock source.
        let shortcuts = [
            "noreplace-smp", "lsm=capability", "rodata=off", "audit=0", "tsc=reliable",
            "initcall_blacklist=ftrace_check_for_weak_functions,trace_eval_init,tracer_init_tracefs,slab_sysfs_init",
        ]
        return .kernel(path: folder + "/vmlinux", initrd: folder + "/initrd", commandLine: Self.commandLine(options: shortcuts + options))
    }

    /// The command line to boot the kernel with, when not from an image, for which `Lab/guest/image.sh` has the same words.
    public static func commandLine(options: [String] = []) -> String {
        (["console=ttyS0", "quiet", "cryptomgr.notests", "mitigations=off", "init_on_alloc=0", "no_timer_check"] + options)
            .joined(separator: " ")
    }

    /// The addresses that the guest with this MAC address, 52:54:00:xx:hh:ll, takes: 10.77.hh.ll and fd77::hhll.
    ///
    /// - Returns: nil when the text is no such address, or when it leads to the client's or the network's own.
    public static func addresses(mac: String) -> (v4: String, v6: String)? {
        let pairs = mac.split(separator: ":", omittingEmptySubsequences: false)
        let bytes = pairs.compactMap { $0.utf8.count == 2 ? UInt8($0, radix: 16) : nil }
        // A sign would pass as a digit.
        guard pairs.count == 6, bytes.count == 6, mac.allSatisfy({ $0.isHexDigit || $0 == ":" }), Array(bytes[0..<3]) == [0x52, 0x54, 0x00]
        else { return nil }
        let v4 = "10.77.\(bytes[4]).\(bytes[5])"
        guard ![LabNetwork.clientAddress, LabSite.dr.clientAddress, "10.77.0.0", "10.77.255.255"].contains(v4) else { return nil }
        return (v4, "fd77::" + String(UInt16(bytes[4]) << 8 | UInt16(bytes[5]), radix: 16))
    }
}
