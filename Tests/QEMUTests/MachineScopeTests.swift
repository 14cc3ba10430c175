import ClusterModel
import Foundation
import TestSupport
import Testing

@testable import QEMU

/// A script stands in for `systemctl`, and plain files for the kernel. `Lab/hosts/memory.sh` tests the real ones.
@Suite("The memory limits of a scope")
struct MachineScopeTests {
    /// Runs `body` with a scope, and returns the arguments that `systemctl` received.
    ///
    /// - Parameter files: The content of the cgroup's files.
    private func arguments(files: [String: String], _ body: (MachineScope) async throws -> Void) async throws -> String {
        let root = try TemporaryPath.directory("scope")
        var scope = MachineScope(vm: "web", processID: 42)
        scope.root = root.path
        var contents = [
            "proc/42/cgroup": "0::/apusvm.slice/\(scope.unit)\n", "bin/systemctl": "#!/bin/sh\necho \"$@\" >\(root)/arguments\n",
        ]
        for (name, text) in files { contents["sys/fs/cgroup/apusvm.slice/\(scope.unit)/\(name)"] = text }
        for (path, text) in contents {
            let file = URL(filePath: "\(root)/\(path)")
            try FileManager.default.createDirectory(at: file.deletingLastPathComponent(), withIntermediateDirectories: true)
            try Data(text.utf8).write(to: file)
        }
        try FileManager.default.setAttributes([.posixPermissions: 0o755], ofItemAtPath: "\(root)/bin/systemctl")
        try await body(scope)
        return try String(contentsOfFile: "\(root)/arguments", encoding: .utf8)
    }

    private var limits: MemoryLimits? {
        MemoryLimits(of: VMDefinition.sample("web", memoryMiB: 1_024), assignedMiB: 512, acceleration: .kvm)
    }

    @Test("Limits are set and removed, and an encrypted VM cannot swap")
    func properties() async throws {
        let (high, max) = (708 << 20, 740 << 20)
        let limited = try await arguments(files: ["memory.high": "\(high)\n", "memory.max": "\(max)\n"]) {
            try await $0.apply(limits: limits, allowsSwap: false)
        }
        #expect(limited.hasSuffix("apus-vm-web-42.scope MemoryAccounting=yes MemoryHigh=\(high) MemoryMax=\(max) MemorySwapMax=0\n"))
        let unlimited = try await arguments(files: ["memory.high": "max\n", "memory.max": "max\n"]) {
            try await $0.apply(limits: nil, allowsSwap: true)
        }
        #expect(unlimited.hasSuffix("MemoryHigh=infinity MemoryMax=infinity\n"))
    }

    @Test("A success of systemctl is not enough", arguments: [[:], ["memory.high": "max\n", "memory.max": "max\n"]])
    func notApplied(files: [String: String]) async {
        let failure = await #expect(throws: MachineScope.Failure.self) {
            try await arguments(files: files) { try await $0.apply(limits: limits, allowsSwap: true) }
        }
        #expect(failure?.description.contains("has not applied memory.high") == true)
    }
}
