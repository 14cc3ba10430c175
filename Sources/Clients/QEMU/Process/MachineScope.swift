import ClusterModel
import Foundation

/// The cgroup of one VM: a transient systemd scope in `apusvm.slice`.
///
/// A QEMU process is moved there after it has started, so a VM starts even while systemd does not respond.
public struct MachineScope: Hashable, Sendable {
    /// Why a scope could not be set up. The VM runs anyway, in the cgroup of the node service.
    public struct Failure: Error, Hashable, CustomStringConvertible {
        public var description: String
    }

    /// Whether this process is systemd's `apusd.service`. The VMs of a lab must stay in the lab's cgroups.
    public static let isSupported = cgroup(of: getpid(), root: "")?.hasSuffix("/apusd.service") == true
    private static let slice = "apusvm.slice"

    private let vm: String
    private let processID: Int32
    /// A prefix for all paths; empty except in tests.
    var root = ""

    public init(vm: String, processID: Int32) {
        self.vm = vm
        self.processID = processID
    }

    /// The name of the unit. The process ID keeps it distinct from the scope of the VM's previous QEMU, which may still exist.
    public var unit: String { "apus-vm-\(vm)-\(processID).scope" }
    private var cgroup: String { "/\(Self.slice)/\(unit)" }
    private func processList(of cgroup: String) -> String { "\(root)/sys/fs/cgroup\(cgroup)/cgroup.procs" }

    /// Moves the process into its scope unless it is there already, and sets the CPU weight. Safe to repeat.
    public func apply(cpuWeight: Int) async throws(Failure) {
        guard let current = Self.cgroup(of: processID, root: root) else {
            throw Failure(description: "Process \(processID) is not in a cgroup v2 hierarchy.")
        }
        let weight = "CPUWeight=\(cpuWeight)"
        if current == cgroup { return try await run("systemctl", ["set-property", "--runtime", unit, weight]) }
        // Without these dependencies a shutdown of the host would stop the VM before apus-drain.service has migrated it.
        let properties = [weight, "TasksMax=infinity", "DefaultDependencies=no", "Before=apusd.service"]
        // systemd-run needs no D-Bus daemon, but creates a scope only for a new command. That command moves the process in and exits.
        try await run(
            "systemd-run",
            ["--scope", "--quiet", "--collect", "--unit=\(unit)", "--slice=\(Self.slice)", "--description=Apus VM \(vm)"]
                + properties.map { "--property=\($0)" } + ["--", "/usr/bin/tee", processList(of: cgroup)], input: "\(processID)\n")
        try moveVhostWorkers(from: current)
    }

    /// Sets or removes the memory limits of the scope, and verifies that the kernel has them.
    ///
    /// - Parameter allowsSwap: False keeps the memory of an encrypted VM out of the host's swap space.
    public func apply(limits: MemoryLimits?, allowsSwap: Bool) async throws(Failure) {
        guard Self.cgroup(of: processID, root: root) == cgroup else {
            throw Failure(description: "Process \(processID) is not in the scope \(unit).")
        }
        let (high, max) = (limits.map { "\($0.highMiB << 20)" }, limits.map { "\($0.maxMiB << 20)" })
        var properties = ["MemoryAccounting=yes", "MemoryHigh=\(high ?? "infinity")", "MemoryMax=\(max ?? "infinity")"]
        if !allowsSwap { properties.append("MemorySwapMax=0") }
        try await run("systemctl", ["set-property", "--runtime", unit] + properties)
        // systemd accepts these properties also if the kernel has no memory controller.
        for (file, value) in [("memory.high", high ?? "max"), ("memory.max", max ?? "max")]
        where Self.text(of: "\(root)/sys/fs/cgroup\(cgroup)/\(file)") != value + "\n" {
            throw Failure(description: "The kernel has not applied \(file) of \(unit). Check that it has the cgroup v2 memory controller.")
        }
    }

    /// Runs a command in a temporary scope with a memory limit, which checks that the kernel has that limit.
    public static func tryMemoryLimit() async throws(Failure) {
        guard isSupported else { throw Failure(description: "The node service does not run as the systemd unit apusd.service.") }
        let trial = MachineScope(vm: "trial-\(UUID().uuidString)", processID: getpid())
        let limit = "\(64 << 20)"
        try await trial.run(
            "systemd-run",
            [
                "--scope", "--quiet", "--collect", "--unit=\(trial.unit)", "--slice=\(slice)", "--property=MemoryHigh=\(limit)", "--",
                "/bin/grep", "-qx", limit, "/sys/fs/cgroup\(trial.cgroup)/memory.high",
            ])
    }

    /// Before Linux 6.4 the workers of vhost-net are kernel threads, which do not follow their process.
    private func moveVhostWorkers(from previous: String) throws(Failure) {
        for worker in (Self.text(of: processList(of: previous)) ?? "").split(separator: "\n")
        where Self.text(of: "\(root)/proc/\(worker)/comm") == "vhost-\(processID)\n" {
            let list = open(processList(of: cgroup), O_WRONLY | O_APPEND | O_CLOEXEC)
            defer { if list >= 0 { close(list) } }
            let line = "\(worker)\n"
            guard list >= 0, write(list, line, line.utf8.count) > 0 else {
                throw Failure(description: "The vhost-net worker \(worker) cannot be moved to \(unit): \(systemMessage(errno)).")
            }
        }
    }

    private func run(_ name: String, _ arguments: [String], input: String = "") async throws(Failure) {
        let result: QEMURun
        do {
            result = try await QEMURun.run(root + "/bin/" + name, arguments, input: input, user: nil, deadline: .seconds(5))
        } catch { throw Failure(description: "/bin/\(name) cannot be run.") }
        guard result.exitCode != 0 else { return }
        let output = result.wasKilled ? "no response within 5 s" : lastWords(in: result.errors, program: name)
        throw Failure(description: "\(name) failed for \(unit): \(output)")
    }

    /// The path of a process in the cgroup v2 hierarchy (cgroups(7), `/proc/PID/cgroup`).
    private static func cgroup(of processID: Int32, root: String) -> String? {
        text(of: "\(root)/proc/\(processID)/cgroup")?.split(separator: "\n").first { $0.hasPrefix("0::") }.map { String($0.dropFirst(3)) }
    }

    private static func text(of path: String) -> String? { try? String(contentsOfFile: path, encoding: .utf8) }
}
