import Foundation
import Processes

/// The header of a LUKS1 container, which `cryptsetup` generates without device-mapper.
public enum LUKSHeader {
    /// The size of the header with its key slots. The payload follows it.
    public static let byteCount: UInt64 = 2 << 20

    /// The passphrases are random 256-bit values, so key stretching adds nothing. This is the minimum that `cryptsetup` accepts.
    private static let iterations = ["--pbkdf-force-iterations", "1000"]
    private static let wrongPassphraseCode = 2

    /// Durably writes a header with a new master key. This makes the previous payload of the container unreadable.
    ///
    /// - Parameter passphrases: The content of the key slots, in order. Each is one line of text without a line break.
    public static func write(to container: any ImageBytes, passphrases: [String]) async throws {
        precondition(
            (1...8).contains(passphrases.count) && passphrases.allSatisfy { !$0.isEmpty && !$0.contains(where: \.isNewline) },
            "LUKS needs one to eight passphrases of one line each")
        guard container.byteCount > byteCount else {
            throw EncryptionFailure("\(container.byteCount) bytes are too few for an encrypted container.")
        }
        try await withScratchFile { path, header in
            let cipher = ["--type", "luks1", "--cipher", "aes-xts-plain64", "--key-size", "512", "--hash", "sha256"]
            let layout = ["--align-payload", String(byteCount / 512)]
            try await cryptsetup(["luksFormat"] + iterations + cipher + layout + [path], input: [passphrases[0]])
            for other in passphrases.dropFirst() {
                try await cryptsetup(["luksAddKey"] + iterations + [path], input: [passphrases[0], other])
            }
            try await container.copy(header, isBlank: false)
        }
    }

    /// Whether a container begins with a LUKS header that a passphrase opens. Reused space can have the header of another VM.
    public static func isPresent(in container: any ImageBytes, for passphrase: String) async throws -> Bool {
        let stored = try await container.read(at: 0, count: Int(byteCount))
        guard stored.starts(with: Array("LUKS".utf8) + [0xba, 0xbe]) else { return false }
        return try await withScratchFile { path, _ in
            let file = try FileHandle(forWritingTo: URL(filePath: path))
            try file.write(contentsOf: Data(stored))
            try file.close()
            return try await cryptsetup(["open", "--test-passphrase", path], input: [passphrase], accepting: wrongPassphraseCode)
        }
    }

    /// The file contains the master key only in encrypted form. It is in memory, because cryptsetup flushes it several times.
    private static func withScratchFile<Value>(_ body: (String, FileBytes) async throws -> Value) async throws -> Value {
        let path = "/dev/shm/apus-luks-\(UUID().uuidString)"
        let file = FileDescriptorOwner(open(path, O_RDWR | O_CREAT | O_EXCL | O_CLOEXEC, 0o600))
        defer { unlink(path) }
        guard file.number >= 0, ftruncate(file.number, off_t(2 * byteCount)) == 0 else {
            throw EncryptionFailure("Failed to create the LUKS header \(path): \(FileBytes.systemMessage()).")
        }
        return try await body(path, FileBytes(path: path, file, first: 0, byteCount: byteCount))
    }

    /// Passes the passphrases on standard input, where other processes cannot read them.
    ///
    /// - Returns: false if the program exited with the accepted code.
    @discardableResult
    private static func cryptsetup(_ arguments: [String], input passphrases: [String], accepting code: Int? = nil) async throws -> Bool {
        let program = Program(
            ["cryptsetup", "--batch-mode"] + arguments, timeout: .seconds(60), termination: .immediate,
            environment: Program.systemEnvironment)
        let result = try await program.run(input: passphrases.map { $0 + "\n" }.joined())
        try Task.checkCancellation()
        guard !result.isMissing else { throw EncryptionFailure("Encryption needs cryptsetup. Install the package cryptsetup-bin.") }
        guard result.isSuccess || Int(result.exitCode) == code else {
            throw EncryptionFailure("cryptsetup \(arguments[0]) failed with exit code \(result.exitCode). \(result.text)")
        }
        return result.isSuccess
    }
}

/// Why an encrypted container cannot be created or accessed. The message contains no key.
public struct EncryptionFailure: Error, Hashable, CustomStringConvertible {
    /// The cause and the remedy.
    public let description: String

    init(_ description: String) { self.description = description }
}
