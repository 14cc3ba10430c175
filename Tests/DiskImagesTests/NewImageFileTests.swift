import DiskImages
import Foundation
import TestSupport
import Testing

/// Images that are written: half of one is never taken for the whole, and a server that does not answer holds nobody up.
@Suite struct NewImageFileTests {
    private static func withFolder(_ body: (String, FileCalls) async throws -> Void) async throws {
        let folder = try TemporaryPath.directory("new-image")
        try await body(folder.path, FileCalls(about: folder.path))
    }
    private static func names(in folder: String) throws -> [String] { try FileManager.default.contentsOfDirectory(atPath: folder).sorted() }

    @Test("It has its name only when it is complete, and takes the place of no other")
    func naming() async throws {
        try await Self.withFolder { folder, calls in
            let path = folder + "/a.img"
            let image = try await NewImageFile.make(path: path, byteCount: 1 << 20, calls: calls)
            try await image.write([1, 2, 3], at: 512)
            try await image.settle()
            #expect(try Self.names(in: folder) == ["a.img.incomplete"])
            // A second one at the same time would take the first one's file away.
            let problem = await #expect(throws: ImageProblem.self) { try await NewImageFile.make(path: path, byteCount: 5, calls: calls) }
            #expect(problem?.description.contains("by another process") == true)
            try await image.complete()
            #expect(try Self.names(in: folder) == ["a.img"])
            let bytes = try Data(contentsOf: URL(filePath: path))
            #expect(bytes.count == 1 << 20 && Array(bytes[512..<516]) == [1, 2, 3, 0])
            let other = await #expect(throws: ImageProblem.self) { try await NewImageFile.make(path: path, byteCount: 5, calls: calls) }
            #expect(other?.description.contains("File exists") == true)
            try await image.discard()
            #expect(try Self.names(in: folder).isEmpty)
        }
    }

    @Test("What a program left that ended in the middle goes with the next one, and nothing else does")
    func remains() async throws {
        try await Self.withFolder { folder, calls in
            let path = folder + "/a.img"
            try Data([1]).write(to: URL(filePath: path + NewImageFile.ending))
            try Data([2]).write(to: URL(filePath: folder + "/b.img" + NewImageFile.ending))
            let image = try await NewImageFile.make(path: path, byteCount: 4_096, calls: calls)
            try await image.complete()
            #expect(try Data(contentsOf: URL(filePath: path)) == Data(count: 4_096))
            try NewImageFile.removeRemains(of: path)
            #expect(try Self.names(in: folder) == ["a.img", "b.img.incomplete"])
        }
    }

    @Test("Whoever asks a server that does not answer is told so in time, and all others at once", .timeLimit(.minutes(1)))
    func silence() async throws {
        let calls = FileCalls(about: "/mnt/dead")
        // The calls block until the test ends.
        let gate = DispatchSemaphore(value: 0)
        defer { for _ in 0..<3 { gate.signal() } }
        let block: @Sendable () -> Void = { gate.wait() }
        let given = Task { try await calls.run(within: .seconds(600), block) }
        given.cancel()
        #expect(try await calls.run { 7 } == 7)
        let waiting = Task { try await calls.run(within: .seconds(600), block) }
        await #expect(throws: CancellationError.self) { try await given.value }
        await #expect(throws: FileSilence.self) { try await calls.run(within: .milliseconds(200), block) }
        // Its own timeout exceeds the time limit of the test, but it waits for the same server.
        await #expect(throws: FileSilence.self) { try await waiting.value }
        await #expect(throws: FileSilence.self) { try await calls.run { 7 } }
    }
}
