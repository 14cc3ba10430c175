import Executors
import Foundation
import Lab

@testable import ClusterTesting

/// The watchdog of a lab's node, which is no host that could be reset: a FIFO, and a node without power when nobody feeds it in time.
struct LabWatchdog: Sendable {
    private let node: LabNode
    private let seconds: Int
    private let isPrecise: Bool
    private var file: String { node.runtimeFolder + "/lab-watchdog" }

    init(of node: LabNode, seconds: Int, isPrecise: Bool = false) throws {
        self.node = node
        self.seconds = seconds
        self.isPrecise = isPrecise
        guard mkfifo(file, 0o600) == 0 else { throw Unexpected("\(file) cannot be made: \(String(cString: strerror(errno)))") }
    }

    /// A lab's `node.yaml`, which is JSON, with this watchdog.
    func added(to configuration: String) -> String {
        let settings = #""device": "/run/apus/lab-watchdog", "seconds": \#(seconds), "precise": \#(isPrecise)"#
        return configuration.replacing(/\}\s*$/, with: ", \"watchdog\": { \(settings) } }")
    }

    /// Until the node is off, or cancelled.
    func run() async throws {
        let descriptor = open(file, O_RDONLY | O_NONBLOCK)
        guard descriptor >= 0 else { throw Unexpected("\(file) cannot be read: \(String(cString: strerror(errno)))") }
        defer { close(descriptor) }
        var fedAt: ContinuousClock.Instant?
        var isOpen = false
        var bytes = [UInt8](repeating: 0, count: 256)
        for await _ in ticks(every: .milliseconds(50), startsNow: true) {
            let count = read(descriptor, &bytes, bytes.count)
            // "V" stops it, as the kernel's.
            if count > 0 { fedAt = bytes[count - 1] == UInt8(ascii: "V") ? nil : .now }
            // Linux feeds a running watchdog when its last descriptor is closed.
            if count == 0, isOpen, fedAt != nil { fedAt = .now }
            isOpen = count != 0
            if let fedAt, ContinuousClock.now - fedAt >= .seconds(seconds) { return try await node.powerOff() }
        }
    }
}
