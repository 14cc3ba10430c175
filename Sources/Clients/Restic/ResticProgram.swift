import ClusterModel
import DurableFiles
import Executors
import Foundation
import Processes
import Synchronization
import SystemPackage

/// restic, as it is run: with the key where only root can read it.
struct ResticProgram: Sendable {
    /// A folder, or the address of a server.
    let location: String
    let key: Secret
    let login: BackupLogin?
    var s3: S3Settings?
    var proxyLogin: BackupLogin?
    let cache: String
    /// The OpenSSH client configuration for an SFTP location; nil for root's.
    var sshConfiguration: String?
    /// Whether the host with this name is known to be off.
    var isHostOff: @Sendable (String) async -> Bool = { _ in false }

    /// While another one has the repository to itself, a backup waits for it.
    private static let (lockTries, lockPause) = (20, Duration.seconds(15))
    /// How long it may take to end when it is asked to. One that the kernel holds, because a server does not answer, is left behind then.
    private static let farewell = Duration.seconds(15)

    /// How long it may do nothing for a backup: a server that does not answer keeps it from that.
    private static let silence = Duration.seconds(900)
    /// How long after its start restic is monitored for failed attempts to open the repository.
    private static let openingPeriod = Duration.seconds(120)

    /// With the login in it, which restic before 0.16 takes nowhere else.
    private var address: String { RepositoryLocation(location).kind == .rest ? Self.url(location, with: login) : location }

    private static func url(_ url: String, with login: BackupLogin?) -> String {
        guard let login else { return url }
        return url.replacing("://", with: "://\(escaped(login.user)):\(escaped(login.password.exposed))@", maxReplacements: 1)
    }
    private static func escaped(_ text: String) -> String {
        text.utf8.map { byte in
            let letter = Character(Unicode.Scalar(byte))
            return byte < 128 && (letter.isLetter || letter.isNumber) ? String(letter) : String(format: "%%%02X", byte)
        }.joined()
    }

    /// The S3 settings, or options that make `ssh` fail instead of prompting and notice a dead server.
    private var backendOptions: [String] {
        if let s3 {
            let options = [s3.region.map { "s3.region=\($0)" }, s3.bucketLookup.map { "s3.bucket-lookup=\($0.rawValue)" }]
            return options.compactMap(\.self).flatMap { ["-o", $0] }
        }
        guard let (login, port) = RepositoryLocation(location).sshDestination else { return [] }
        let options = (sshConfiguration.map { ["-F", $0] } ?? []) + (port.map { ["-p", $0] } ?? [])
        let words = ["ssh", "-o", "BatchMode=yes", "-o", "ServerAliveInterval=30"] + options + [login, "-s", "sftp"]
        return ["-o", "sftp.command=" + words.joined(separator: " ")]
    }

    /// Until it has ended, or the task is cancelled.
    ///
    /// - Parameters:
    ///   - place: The folder that it runs in.
    ///   - limit: After which it is given up.
    /// - Returns: What it said.
    @discardableResult
    func run(_ arguments: [String], in place: String = "/", within limit: Duration = .seconds(900)) async throws -> String {
        String(decoding: try await data(arguments, in: place, within: limit), as: UTF8.self)
    }

    /// Runs restic for as long as it makes progress.
    ///
    /// - Parameters:
    ///   - arguments: The command and its options.
    ///   - place: The working directory.
    ///   - count: A number that changes while restic works; nil for the amount of data that the process has read.
    ///   - report: Receives that number whenever it has changed.
    @discardableResult
    func runWhileProgressing(
        _ arguments: [String], in place: String = "/", count: (@Sendable () -> Int)? = nil,
        report: @escaping @Sendable (Int) async -> Void = { _ in }
    ) async throws -> String {
        let process = ProcessProgress()
        let count = count ?? { process.readMiB }
        return try await race {
            String(decoding: try await data(arguments, in: place, within: nil, process), as: UTF8.self)
        } against: {
            var (last, since) = (count(), ContinuousClock.now)
            for await _ in ticks(every: .seconds(1)) {
                if count() != last {
                    (last, since) = (count(), .now)
                    await report(last)
                } else if ContinuousClock.now - since >= Self.silence {
                    throw try timeout("made no progress for \(Self.silence.components.seconds / 60) minutes", errors: process.errors)
                }
            }
            return nil
        }
    }

    /// - Parameter limit: nil if the caller watches the progress.
    func data(
        _ arguments: [String], in place: String = "/", within limit: Duration? = .seconds(900), _ process: ProcessProgress? = nil
    ) async throws -> Data {
        var (attempt, delay) = (0, Duration.zero)
        let output = try await poll(within: nil, every: delay) { () -> Data? in
            (attempt, delay) = (attempt + 1, .zero)
            let (status, output, errors) = try await runOnce(arguments, in: place, limit, process)
            // restic 0.18.0 exits with 0 when `forget` cannot delete a snapshot.
            if status == 0, !errors.contains("unable to remove snapshot/") { return output }
            let error = ResticError(
                status, output: String(decoding: output, as: UTF8.self), errors: errors, location: location, proxy: s3?.proxy)
            guard errors.contains("already locked"), attempt < Self.lockTries else { throw error }
            if try await removeStaleLocks() { return nil }
            // What is removed was chosen a moment ago, and somebody may need it by the time that the repository is free.
            guard arguments.first == "backup" else { throw error }
            delay = Self.lockPause
            return nil
        }
        guard let output else { throw CancellationError() }
        return output
    }

    /// Disables the cache if its file system has less than 2 GiB free. The cache grows with the repository, and restic has no limit for it.
    private var cacheOptions: [String] {
        let parent = URL(filePath: cache).deletingLastPathComponent().path
        guard let space = (try? FileSystemSpace(at: cache)) ?? (try? FileSystemSpace(at: parent)) else { return [] }
        return space.availableBytes < 2 << 30 ? ["--no-cache"] : []
    }

    /// The status is nil if restic was stopped because it could not open or lock the repository.
    private typealias Ended = (status: Int32?, output: Data, errors: String)

    private func runOnce(_ arguments: [String], in place: String, _ limit: Duration?, _ process: ProcessProgress?) async throws -> Ended {
        var environment = [
            "PATH": "/usr/local/bin:/usr/bin:/bin", "LC_ALL": "C", "TZ": "UTC", "RESTIC_REPOSITORY": address,
            "RESTIC_PASSWORD": key.exposed,
            "RESTIC_CACHE_DIR": cache,
        ]
        if let login, RepositoryLocation(location).kind == .s3 {
            (environment["AWS_ACCESS_KEY_ID"], environment["AWS_SECRET_ACCESS_KEY"]) = (login.user, login.password.exposed)
        }
        if let proxy = s3?.proxy {
            // Unlike the arguments, the environment is not visible to other users.
            for name in ["HTTP_PROXY", "HTTPS_PROXY"] { environment[name] = Self.url(proxy, with: proxyLogin) }
        }
        // What takes hours leaves guests ten times as much of the processor, and is not starved by them; what somebody waits for is quick.
        let isLong = ["backup", "prune", "check"].contains(arguments.first)
        let weight = ["-n", isLong ? "10" : "0", "ionice", "-c", "2", "-n", isLong ? "7" : "4"]
        let options = backendOptions + cacheOptions
        // Programs inherit that this thread takes no signals.
        let words = weight + ["env", "--default-signal=INT", "--chdir=" + place, "restic"] + options + arguments
        // Into files: when it is ended it still says so, and would die of a pipe that nobody reads before it has tidied up.
        let (output, errors) = (try ProgramOutput(), try ProgramOutput())
        // On SIGINT, restic removes its lock and its mounts.
        let child = ChildProcess("nice", words, environment: environment, cancellation: .interrupt(grace: .seconds(10)))
        let task = Task<Result<Ended, any Error>, Never> {
            await Result { () async throws in
                let ended = try await child.run(output: .shared(output.descriptor.rawValue), errors: .shared(errors.descriptor.rawValue)) {
                    process?.watch($0, errors: errors)
                }
                let (data, text) = (try output.data(), try errors.redactedText())
                return (ended.exitCode, data, text)
            }
        }
        defer { task.cancel() }
        let deadline = limit.map { ContinuousClock.now + $0 }
        let openingDeadline = ContinuousClock.now + min(limit ?? Self.openingPeriod, Self.openingPeriod)
        var openingErrors: String?
        while openingErrors == nil, !Task.isCancelled, ContinuousClock.now < openingDeadline {
            if let result = await task.value(until: .now + .seconds(1)) { return try result.get() }
            let text = try errors.redactedText(limit: 16 << 10)
            let diagnostics = ResticDiagnostics(text)
            if diagnostics.cannotOpenRepository || diagnostics.cannotWriteLock { openingErrors = text }
        }
        if openingErrors == nil, let result = await task.value(until: deadline) { return try result.get() }
        let isCancelled = Task.isCancelled
        task.cancel()
        _ = await Task { await task.value(until: .now + Self.farewell) }.value
        if isCancelled { throw CancellationError() }
        if let openingErrors { return (nil, Data(), openingErrors) }
        throw try timeout("timed out after \(limit?.components.seconds ?? 0) s", errors: errors)
    }

    /// restic 0.18 can retry a request for longer than the timeouts, so the error includes the cause of the last retry.
    private func timeout(_ summary: String, errors: ProgramOutput?) throws -> ResticError {
        let cause = ResticDiagnostics(try errors?.redactedText() ?? "").lastRequestError.map { " Last error: \($0)" } ?? ""
        return ResticError("restic \(summary). Check the server that hosts \(location).\(cause)")
    }
}

/// What a program says, in a file without a name.
private final class ProgramOutput: Sendable {
    let descriptor: FileDescriptor

    init() throws {
        let path = FileManager.default.temporaryDirectory.path + "/apus-\(UUID().uuidString)"
        descriptor = try FileDescriptor.open(
            path, .readWrite, options: [.create, .exclusiveCreate, .closeOnExec], permissions: .ownerReadWrite)
        unlink(path)
    }
    deinit { try? descriptor.close() }

    func redactedText(limit: Int = .max) throws -> String {
        ResticDiagnostics.redacted(String(decoding: try data(limit: limit), as: UTF8.self))
    }

    func data(limit: Int = .max) throws -> Data {
        var bytes = [UInt8](repeating: 0, count: min(limit, Int(try descriptor.seek(offset: 0, from: .end))))
        let count = try bytes.withUnsafeMutableBytes { try descriptor.read(fromAbsoluteOffset: 0, into: $0) }
        return Data(bytes.prefix(count))
    }
}

/// How much a running process has read from files and sockets.
final class ProcessProgress: Sendable {
    private let processID = Mutex<pid_t?>(nil)
    private let standardError = Mutex<ProgramOutput?>(nil)

    fileprivate var errors: ProgramOutput? { standardError.withLock { $0 } }

    fileprivate func watch(_ id: pid_t, errors: ProgramOutput) {
        processID.withLock { $0 = id }
        standardError.withLock { $0 = errors }
    }

    /// In MiB, so that the renewal of a lock does not count as progress. 0 while no process runs.
    var readMiB: Int {
        guard let id = processID.withLock({ $0 }), let text = try? String(contentsOfFile: "/proc/\(id)/io", encoding: .utf8) else {
            return 0
        }
        return (text.firstMatch(of: /rchar: (\d+)/).flatMap { Int($0.1) } ?? 0) >> 20
    }
}
