import ClusterAPI
import ClusterModel
import Foundation
import Logging
import TestSupport
import Testing

@testable import VMBackup

@Suite("Downloads of restored files", .timeLimit(.minutes(2)))
struct DownloadStoreTests {
    private let temporary = TemporaryPath("downloads")
    private var directory: String { temporary.path }
    private let web = VMName(unchecked: "web")

    @Test("Only a single regular file is not archived, and downloads expire", arguments: [0, 1, 2_000])
    func packing(fileCount: Int) async throws {
        let store = DownloadStore(directory: directory, lifetime: .zero, minimumFreeBytes: 0, logger: Logger(label: "test"))
        let download = try await store.prepare(for: web) { path in
            try FileManager.default.createDirectory(atPath: path, withIntermediateDirectories: false)
            for number in 0..<fileCount { try Data("ok".utf8).write(to: URL(filePath: "\(path)/-file \(number)")) }
            if fileCount == 0 {
                try FileManager.default.createSymbolicLink(
                    atPath: path + "/link", withDestinationPath: Checkout.url("Tests/NodeServiceTests/DownloadStoreTests.swift").path)
            }
        }
        let content = try Data(contentsOf: URL(filePath: await store.file(download.id).path))
        let (name, start): (String, [UInt8]) = fileCount == 1 ? ("-file 0", Array("ok".utf8)) : ("web-files.tar.gz", [0x1f, 0x8b])
        #expect(download.fileName == name)
        #expect(content.starts(with: start))
        #expect(UInt64(content.count) == download.byteCount)
        await store.removeExpired()
        await #expect(throws: APIError.self) { try await store.file(download.id) }
        #expect(try FileManager.default.contentsOfDirectory(atPath: directory).isEmpty)
    }

    @Test("A lack of space cancels the restore and removes its files")
    func fullDisk() async throws {
        let store = DownloadStore(directory: directory, minimumFreeBytes: .max, logger: Logger(label: "test"))
        await #expect(throws: APIError.self) { try await store.prepare(for: web) { _ in try await Task.sleep(for: .seconds(600)) } }
        #expect(try FileManager.default.contentsOfDirectory(atPath: directory).isEmpty)
    }
}
