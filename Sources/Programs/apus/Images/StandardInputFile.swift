import Foundation

/// Standard input as a file, for a node that reads it from anywhere.
enum StandardInputFile {
    /// Reads to the end first. The file is gone afterwards.
    static func use<Result>(_ body: (_ path: String) async throws -> Result) async throws -> Result {
        let path = "/var/tmp/apus-input-\(UUID().uuidString)"
        // Nobody else may read what may hold a machine's secrets.
        let descriptor = open(path, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0o600)
        guard descriptor >= 0 else { throw CommandFailure(message: "\(path) cannot be created: \(String(cString: strerror(errno)))") }
        defer { unlink(path) }
        let file = FileHandle(fileDescriptor: descriptor, closeOnDealloc: true)
        do {
            while let bytes = try FileHandle.standardInput.read(upToCount: 4 << 20), !bytes.isEmpty { try file.write(contentsOf: bytes) }
            try file.close()
        } catch { throw CommandFailure(message: "Standard input cannot be buffered in /var/tmp: \(InputFile.reason(error))") }
        return try await body(path)
    }
}
