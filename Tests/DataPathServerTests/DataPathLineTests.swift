import Foundation
import Testing
import UnixSockets

@testable import DataPath

@Suite("The control connection to a data path", .timeLimit(.minutes(1)))
struct DataPathLineTests {
    private static let request = DataPathRequest.hold(session: 1, disks: [])

    /// A connection, and the blocking socket of its peer.
    private func connect() throws -> (DataPathLine, Int32) {
        let path = "/tmp/apus-line-\(UUID().uuidString).sock"
        let listener = try UnixSocket.listen(at: path, mode: 0o600)
        defer {
            close(listener)
            unlink(path)
        }
        let line = try DataPathLine(path) { _ in }
        let peer = accept(listener, nil, nil)
        try #require(peer >= 0)
        return (line, peer)
    }

    /// Replies with the union of the bits in each request, until the connection ends.
    private static func echo(on peer: Int32) throws {
        let socket = FileHandle(fileDescriptor: peer, closeOnDealloc: true)
        var received: [UInt8] = []
        while case let data = socket.availableData, !data.isEmpty {
            received += data
            while let frame = try DataPathFrame.next(from: &received) {
                try socket.write(contentsOf: DataPathFrame.bytes(frame.number, DataPathReply.done, data: [frame.data.reduce(0, |)]))
            }
        }
    }

    @Test("Small and large requests arrive intact when the socket is full")
    func fullSocket() async throws {
        let (line, peer) = try connect()
        defer { line.close() }
        // The delay lets the requests fill the socket. A frame inside another one would change the bits of its data.
        Thread.detachNewThread {
            usleep(100_000)
            do { try Self.echo(on: peer) } catch { line.close() }
        }
        await withDiscardingTaskGroup { group in
            for number in UInt8(1)...64 {
                group.addTask {
                    let data = [UInt8](repeating: number, count: number.isMultiple(of: 30) ? 300_000 : 15_000)
                    let outcome = await line.ask(Self.request, data: data, within: .seconds(50))
                    if case .answered(_, [number]) = outcome { return }
                    Issue.record("Request \(number) ended with \(outcome).")
                }
            }
        }
    }

    @Test("Each unanswered request times out, also behind one with a later deadline")
    func deadlines() async throws {
        let (line, peer) = try connect()
        defer { close(peer) }
        async let patient = line.ask(Self.request, data: [], within: .seconds(3_600))
        async let first = line.ask(Self.request, data: [], within: .milliseconds(10))
        async let second = line.ask(Self.request, data: [], within: .milliseconds(30))
        #expect(await "\(first) \(second)" == "late late")
        line.close()
        #expect(await "\(patient)".hasPrefix("lost"))
    }
}
