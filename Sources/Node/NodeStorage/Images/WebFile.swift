import Executors
import Foundation
import Processes
import SystemPackage

/// A file that a web server has, fetched by curl(1) as nobody.
struct WebFile: Sendable {
    let address: String

    /// nil for anything but an address of a web server.
    init?(_ text: String) {
        guard let url = URL(string: text), ["http", "https"].contains(url.scheme?.lowercased()), url.host() != nil else { return nil }
        address = text
    }

    /// The last part of its path.
    var name: String { URL(string: address).map { $0.lastPathComponent == "/" ? "" : $0.lastPathComponent } ?? "" }

    /// As its server says; nil when it does not.
    func byteCount() async -> UInt64? {
        let answer = try? await Self.curl(["--head", "--max-time", "30", "--url", address], mostBytes: 0)
            .run(output: .collected(limit: 64 << 10), errors: .discarded)
        guard let answer, answer.isSuccess else { return nil }
        // Each server on the way has sent a head; the last one has the file.
        let lengths = answer.output.matches(of: /(?mi)^content-length: *([0-9]{1,18})\s*$/)
        return lengths.last.flatMap { UInt64($0.1) }.flatMap { $0 > 0 ? $0 : nil }
    }

    /// Writes it to a file that is there. What breaks off goes on where it was.
    ///
    /// - Parameter mostBytes: A longer file is refused by the kernel (setrlimit(2)).
    /// - Throws: ``WebFileError``
    func fetch(to path: String, mostBytes: UInt64) async throws {
        var attempt = 0
        let isComplete = try await poll(within: nil, every: .seconds(2 * attempt)) { () -> Bool in
            let file = try FileDescriptor.open(path, .writeOnly, options: .closeOnExec)
            let start: Int64
            do { start = try file.seek(offset: 0, from: .end) } catch {
                try? file.close()
                throw error
            }
            let answer = try await Self.curl(["--continue-at", "\(start)", "--url", address], mostBytes: mostBytes)
                .run(output: .transferred(file.rawValue))
            let code = answer.exitCode
            // The kernel ends curl with a signal at the size limit.
            guard code <= 128 else { throw WebFileError.tooLong(mostBytes) }
            if code == 0 { return true }
            attempt += 1
            let isBroken = Self.broken.contains(code)
            // It does not send a part, or the file is another one by now.
            if code == 33 || code == 22 && start > 0 { try Data().write(to: URL(filePath: path)) }
            guard attempt < Self.mostAttempts, isBroken || code == 33 else {
                throw code == 23 ? WebFileError.tooLong(mostBytes) : .refused(Self.lastLine(answer.errors))
            }
            return false
        }
        guard isComplete else { throw CancellationError() }
    }

    /// "EXIT CODES" in curl(1): no answer, a part only, too slow, nothing, and connections that end.
    private static let broken: Set<Int32> = [6, 7, 18, 28, 35, 52, 55, 56, 92]
    private static let mostAttempts = 6

    private static func curl(_ arguments: [String], mostBytes: UInt64) -> ChildProcess {
        let manners = [
            "--fail", "--silent", "--show-error", "--location", "--proto", "=http,https", "--max-redirs", "10", "--connect-timeout", "20",
            "--speed-limit", "1", "--speed-time", "60",
        ]
        return .unprivileged("curl", manners + arguments, limits: ["--fsize=\(mostBytes)"])
    }

    private static func lastLine(_ text: String) -> String {
        text.split(whereSeparator: \.isNewline).last.map(String.init) ?? "curl reported no error message"
    }
}

enum WebFileError: Error, CustomStringConvertible {
    case tooLong(UInt64)
    case refused(String)

    var description: String {
        switch self {
        case .tooLong(let room): "The file is larger than the \(room >> 20) MiB available on this node."
        case .refused(let reason): "Failed to download the file: \(reason)"
        }
    }
}
