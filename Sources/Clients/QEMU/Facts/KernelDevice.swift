import Executors
import Glibc

/// A device of the host's kernel that QEMU opens, and the module that provides it.
struct KernelDevice: Sendable {
    var path: String
    var module: String
    var modprobe = "/sbin/modprobe"
    /// How long udev may take to set the permissions of a new device node.
    var udevTimeout = Duration.seconds(10)

    /// Checks the device node and its permissions without opening it.
    ///
    /// - Returns: Why `user` cannot open it, as a clause; nil if it can.
    func problem(for user: MachineUser) -> String? {
        guard access(path, F_OK) == 0 else { return "\(path) does not exist; load its module with `modprobe \(module)`" }
        guard user.canReadAndWrite(path) else {
            return "the user \(user.name) cannot open \(path); check that the device belongs to the group kvm and that the user is a member"
        }
        return nil
    }

    /// Loads the module if the device is missing, and waits until udev has granted access. Early in a boot neither has happened yet.
    ///
    /// - Returns: As ``problem(for:)``.
    func load(for user: MachineUser) async -> String? {
        if access(path, F_OK) != 0 {
            do {
                let run = try await QEMURun.run(modprobe, [module], input: "", user: nil, deadline: .seconds(30))
                guard run.exitCode == 0 else {
                    let output = run.wasKilled ? "timed out" : lastWords(in: run.errors, program: modprobe)
                    return "`modprobe \(module)` failed: \(output); see `dmesg`"
                }
            } catch { return "\(path) does not exist, and \(modprobe) cannot be run; install the package kmod" }
        }
        return await poll(within: udevTimeout, every: .milliseconds(100)) { problem(for: user) == nil } ? nil : problem(for: user)
    }
}
