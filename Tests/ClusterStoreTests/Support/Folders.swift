import ClusterModel
import ClusterStore
import Executors
import Foundation
import TestSupport

@testable import StoreWriter

/// Gives a folder that is gone afterwards.
///
/// - Parameter inMemory: For tests that make hundreds of files and work out themselves what a disk would lose: a sync costs nothing there.
func withFolder<Result>(inMemory: Bool = false, _ body: (String) async throws -> Result) async throws -> Result {
    let isThere = inMemory && FileManager.default.isWritableFile(atPath: "/dev/shm")
    let folder = try TemporaryPath.directory("store", in: isThere ? "/dev/shm" : FileManager.default.temporaryDirectory.path)
    return try await body(folder.path)
}

func openStore(_ folder: String) async throws(StoreError) -> ConfigurationStore {
    try await ConfigurationStore.open(folder: folder, cluster: SampleLog.cluster, node: SampleLog.node)
}

/// The files of a store as they are at one moment.
struct FileSet {
    static let names = ["cluster.sqlite", "cluster.sqlite-wal", "cluster.sqlite.mark"]
    /// nil where there is no file.
    var contents: [String: [UInt8]] = [:]

    init(of folder: String) {
        for name in Self.names { contents[name] = FileManager.default.contents(atPath: folder + "/" + name).map { Array($0) } }
        log = Self.withoutZeros(log)
    }

    /// The store fills the log with megabytes of them, and a test that looks at every byte takes minutes over it.
    private static func withoutZeros(_ log: [UInt8]) -> [UInt8] {
        let zeros = [UInt8](repeating: 0, count: 4_096)
        let count = log.withUnsafeBytes { bytes in
            var count = bytes.count
            while let start = bytes.baseAddress, count >= zeros.count, memcmp(start + count - zeros.count, zeros, zeros.count) == 0 {
                count -= zeros.count
            }
            return count
        }
        // The last page may end with zeros of its own.
        return Array(log.prefix(count + zeros.count))
    }

    var database: [UInt8] {
        get { contents["cluster.sqlite"] ?? [] }
        set { contents["cluster.sqlite"] = newValue }
    }
    var log: [UInt8] {
        get { contents["cluster.sqlite-wal"] ?? [] }
        set { contents["cluster.sqlite-wal"] = newValue }
    }
    var mark: [UInt8]? {
        get { contents["cluster.sqlite.mark"] }
        set { contents["cluster.sqlite.mark"] = newValue }
    }

    /// Writes them into an emptied folder.
    func write(to folder: String) throws {
        if FileManager.default.fileExists(atPath: folder) { try FileManager.default.removeItem(atPath: folder) }
        try FileManager.default.createDirectory(atPath: folder, withIntermediateDirectories: true)
        for (name, bytes) in contents { try Data(bytes).write(to: URL(fileURLWithPath: folder + "/" + name)) }
    }
}

/// Runs ``StoreWriter`` in a process of its own.
enum Writer {
    static var program: String {
        return buildDirectory + "/StoreWriter"
    }

    struct Outcome {
        var status: Int32
        /// Whole lines only.
        var lines: [String]
        var errors: String
        /// The last step it said was durable.
        var acknowledged: Int? { lines.compactMap { Int($0) }.last }
    }

    /// - Parameter killAfter: How long it may live; nil waits up to a minute for its own end.
    static func run(_ command: [String], killAfter: Duration? = nil, scratch: String) async throws -> Outcome {
        let (output, errors) = (scratch + "/output", scratch + "/errors")
        for path in [output, errors] { _ = FileManager.default.createFile(atPath: path, contents: nil) }
        // Files, not pipes: what was written before the kill stays, and nobody waits for a reader.
        let process = try startProgram(
            ["/usr/bin/env"] + command, output: FileHandle(forWritingTo: URL(fileURLWithPath: output)),
            errors: FileHandle(forWritingTo: URL(fileURLWithPath: errors)))
        await poll(within: killAfter ?? .seconds(60), every: .milliseconds(killAfter == nil ? 10 : 1)) { !process.isRunning }
        kill(process.processIdentifier, SIGKILL)
        process.waitUntilExit()
        let text = String(decoding: FileManager.default.contents(atPath: output) ?? Data(), as: UTF8.self)
        let complaints = String(decoding: FileManager.default.contents(atPath: errors) ?? Data(), as: UTF8.self)
        return Outcome(
            status: process.terminationStatus,
            lines: text.split(separator: "\n", omittingEmptySubsequences: false).dropLast().map(String.init),
            errors: complaints)
    }
}
