import Foundation
import Testing

@testable import SwitchoverFrames

@Suite("Queue steering on a real tap", .timeLimit(.minutes(1)))
struct SteeringTests {
    @Test("All flows go to the first queue, and spread again afterwards") func steering() async throws {
        try await TapLab.with { lab in
            try await lab.command("tuntap", "add", "queues", "mode", "tap", "vnet_hdr", "multi_queue")
            try await lab.command("link", "set", "queues", "up")
            let queues = try (0..<2).map { _ in try lab.inside { try Tap(name: "queues", isMultiqueue: true) } }
            let wire = try lab.inside { try Wire(interface: "queues") }
            func framesPerQueue() throws -> [Int] {
                for flow in UInt8(1)...64 {
                    // The IPv4 and UDP headers of 64 flows.
                    let packet: [UInt8] = [
                        0x45, 0, 0, 28, 0, 0, 0, 0, 64, 17, 0, 0, 10, 9, 0, flow, 10, 9, 1, 1, 1, flow, 0, 7, 0, 8, 0, 0,
                    ]
                    try wire.send(guest + peer + [0x08, 0x00] + packet)
                }
                return queues.map { $0.takeAll().count }
            }
            // The kernel activates the tap's queues in the background.
            for _ in 0..<20 where try framesPerQueue().reduce(0, +) == 64 { break }
            #expect(try framesPerQueue().allSatisfy { $0 > 0 })
            try TapSteering.firstQueue.apply(to: "queues", openIn: getpid())
            #expect(try framesPerQueue() == [64, 0])
            try TapSteering.byFlow.apply(to: "queues", openIn: getpid())
            #expect(try framesPerQueue().allSatisfy { $0 > 0 })
            #expect(throws: FrameError.self) { try TapSteering.firstQueue.apply(to: "not-open", openIn: getpid()) }
        }
    }
}
