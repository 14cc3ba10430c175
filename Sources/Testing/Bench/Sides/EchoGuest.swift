import Foundation
import Lab
import Processes

/// `Bench/echo-guest.c`: a guest without an operating system that echoes TCP and UDP.
enum EchoGuest {
    /// Compiles the guest, and passes its shape to `body`.
    static func withShape<Value>(_ tools: LabTools, _ body: (GuestShape) async throws -> Value) async throws -> Value {
        let source = (tools.scripts as NSString).deletingLastPathComponent + "/Bench/echo-guest.c"
        let kernel = "/var/tmp/apus-echo-guest-\(UUID()).elf"
        let options = [
            "-m32", "-Os", "-ffreestanding", "-fno-pic", "-fno-strict-aliasing", "-mgeneral-regs-only", "-nostdlib", "-static",
            "-Wl,-N,-Ttext=0x100000,--build-id=none,--no-warn-rwx-segments",
        ]
        let result = try await hostCommand(["gcc"] + options + ["-o", kernel, source], seconds: 60)
        guard result.isSuccess else { throw BenchError("Failed to compile \(source): \(result.errors)") }
        defer { unlink(kernel) }
        // QEMU does not run as root.
        try FileManager.default.setAttributes([.posixPermissions: 0o644], ofItemAtPath: kernel)
        return try await body(GuestShape(memoryMiB: 64, dirty: nil, echoKernel: kernel))
    }
}
