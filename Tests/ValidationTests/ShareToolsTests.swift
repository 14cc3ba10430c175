import Foundation
import TestSupport
import Testing

@testable import NodeValidation

@Suite("File access through child processes")
struct ShareToolsTests {
    private let tools = ShareTools(timeout: .seconds(120))
    private let directory: TemporaryPath
    private var file: String { directory.path + "/file" }

    // Unlike /tmp, /var/tmp is not in memory, so it supports direct I/O.
    init() throws { directory = try TemporaryPath.directory("share", in: "/var/tmp") }

    @Test("A block is overwritten in place")
    func readAndWrite() async throws {
        #expect(try await tools.read(file) == nil)
        try await tools.write("first", to: file, blocks: 2)
        try await tools.write("new", to: file)
        #expect(try await tools.read(file) == "new")
        #expect(FileManager.default.contents(atPath: file)?.count == 2 * ShareTools.blockBytes)
        #expect(try await tools.ownerID(of: file) == geteuid())
        #expect(try await tools.freeBytes(at: file) > 0)
    }

    @Test("A lock excludes others until it is released")
    func lock() async throws {
        let release = try #require(try await tools.lock(file, lifetime: .seconds(600)))
        #expect(try await tools.lock(file, lifetime: .seconds(600)) == nil)
        await release()
        try await requireEventually(within: 120) {
            let second = try await tools.lock(file, lifetime: .seconds(600))
            await second?()
            return second != nil
        }
        await #expect(throws: ShareTools.Failure.self) { _ = try await tools.lock(directory.path + "/missing/file", lifetime: .seconds(1)) }
    }

    @Test("An access that hangs ends at the deadline")
    func hang() async throws {
        // Opening a FIFO blocks like a file on a silent server.
        try #require(mkfifo(file, 0o600) == 0)
        let impatient = ShareTools(timeout: .milliseconds(100))
        let read = await #expect(throws: ProbeProblem.self) { _ = try await impatient.read(file) }
        let lock = await #expect(throws: ProbeProblem.self) { _ = try await impatient.lock(file, lifetime: .seconds(600)) }
        #expect([read, lock].allSatisfy { $0?.description.hasPrefix("The file server does not respond") == true })
    }

    @Test("Neither a write nor the cleanup follows a link, and a missing mount point is not created")
    func foreignData() async throws {
        let own = directory.path + "/own"
        try "foreign".write(toFile: file, atomically: false, encoding: .utf8)
        for _ in 1...2 { try await tools.createDirectory(own) }
        try FileManager.default.createSymbolicLink(atPath: own + "/link", withDestinationPath: file)
        await #expect(throws: ShareTools.Failure.self) { try await tools.write("test", to: own + "/link") }
        await #expect(throws: ShareTools.Failure.self) { try await tools.createDirectory(directory.path + "/missing/own") }
        for _ in 1...2 { try await tools.removeDirectory(own) }
        #expect(try FileManager.default.contentsOfDirectory(atPath: directory.path) == ["file"])
        #expect(try String(contentsOfFile: file, encoding: .utf8) == "foreign")
    }
}
